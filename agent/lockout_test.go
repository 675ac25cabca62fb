package agent

import (
	"errors"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/rotation"
)

func TestAMemberThatAnExpulsionSkippedIsNotReadyAndAcceptsNoStoredToken(t *testing.T) {
	testsize.Medium(t)
	keys := secret(t)
	configOf := func(name string, seeds ...string) Config {
		cfg := config(name, keys)
		cfg.DataDir, cfg.ACL, cfg.Seeds = t.TempDir(), ACLEnforce, seeds
		return cfg
	}
	first := start(t, configOf("first"))
	expelled := start(t, configOf("expelled", gossipOf(first)))
	cfg := configOf("skipped", gossipOf(first), gossipOf(expelled))
	skipped := start(t, cfg)
	must(t, expelled.node.WaitReady(t.Context()), skipped.node.WaitReady(t.Context()))
	stop(t, skipped)
	_, err := first.keys.Expel(t.Context(), rotation.Order{Members: rotation.Members{"expelled"}, Without: rotation.Members{"skipped"}})
	must(t, err)

	skipped = start(t, cfg)
	must(t, skipped.node.WaitReady(t.Context())) // it syncs from the expelled agent
	pollUntil(t.Context(), t, func() bool { return skipped.sight().LackedKey != "" })
	if err := (surface{skipped}).Ready(); !errors.Is(err, door.ErrRefused) {
		t.Errorf("Ready returns %v", err)
	}
	if _, err := skipped.tokens.Resolve(""); !errors.Is(err, tokens.ErrLoading) {
		t.Errorf("the anonymous token: %v", err)
	}
	if err := (surface{first}).Ready(); err != nil {
		t.Errorf("at a member, Ready returns %v", err)
	}
}
