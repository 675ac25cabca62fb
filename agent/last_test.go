package agent

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

func TestARestartedAgentTrustsItsStoredTokensOnlyIfNoPeerCanHaveGoneOn(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	for _, c := range []struct {
		name, peer, seed string // peer is the state in which the agent has last seen its peer
		strict, trusts   bool
		waitsFor         error
	}{
		{name: "the peer was removed", peer: "removed", seed: "b.example", waitsFor: door.ErrNoName, trusts: true},
		{name: "the peer was retired", peer: "retired", seed: "b.example", waitsFor: door.ErrNoName, trusts: true},
		{name: "strict-ready", peer: "retired", seed: "b.example", waitsFor: door.ErrNoName, strict: true},
		{name: "the seed has an address", peer: "retired", waitsFor: door.ErrNoSeed},
		{name: "the peer stopped first", peer: "left", seed: "b.example", waitsFor: door.ErrUnconfirmed},
		{name: "the peer has crashed", peer: "dead", seed: "b.example", waitsFor: door.ErrUnconfirmed},
		{name: "the peer stopped later", peer: "alive", seed: "b.example", waitsFor: door.ErrUnconfirmed},
		{name: "it never had a peer", seed: "b.example", waitsFor: door.ErrNoName},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.peer == "dead" {
				testsize.Large(t) // an agent needs ten seconds to declare its only peer dead
			}
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			must := func(_ any, err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}
			as := func(a *Agent, token string) *client.Client {
				cl, err := client.New(a.HTTPAddr().String(), client.Options{Token: token})
				must(cl, err)
				t.Cleanup(cl.CloseIdle)
				return cl
			}
			const management = "the-management-token-of-this-test"
			cfg := config("a", secret(t))
			cfg.DataDir, cfg.ACL, cfg.TokenFile = t.TempDir(), ACLEnforce, filepath.Join(t.TempDir(), "token")
			must(nil, os.WriteFile(cfg.TokenFile, []byte(management), 0o600))
			a := start(t, cfg)
			token, err := as(a, management).CreateToken(ctx, api.ACLToken{Policies: []api.ACLLink{{ID: acl.ManagementPolicy}}})
			must(token, err)
			must(a.node.Facts("").Put(ctx, "mode", "on"))

			peerCfg := config("b", cfg.SecretDir)
			peerCfg.DataDir = t.TempDir()
			b := start(t, peerCfg)
			cfg.Seeds, cfg.StrictReady = []string{gossipOf(b)}, c.strict
			if c.peer != "" {
				must(b.node.Join(ctx, gossipOf(a)))
				must(nil, b.node.WaitReady(ctx))
				state := c.peer
				switch c.peer {
				case "removed":
					must(clientOf(t, b).Leave(ctx))
					state = "left"
				case "left", "retired":
					must(b.node.Leave(ctx))
					state = "left"
				}
				if c.peer != "alive" {
					stop(t, b)
				}
				pollUntil(ctx, t, func() bool {
					m, _ := a.node.LookupID(b.node.Self().ID)
					return m.State.String() == state
				})
				if c.peer == "retired" {
					must(nil, a.node.Retire(ctx, "b"))
				}
				if c.peer == "removed" { // the agent does that by itself, but perhaps not before the stop below
					a.retireIfRemoved(b.node.Self())
				}
			}
			stop(t, a)
			stop(t, b)

			if c.seed != "" {
				cfg.Seeds = []string{c.seed}
			}
			cfg.Prepare = func(c *hearsay.Config) { c.Resolver = noNames{} }
			for range 2 {
				a = start(t, cfg)
				pollUntil(ctx, t, func() bool { return errors.Is(a.nodeLoading(), c.waitsFor) })
				if _, err := a.tokens.Resolve(token.SecretID); errors.Is(err, tokens.ErrLoading) == c.trusts {
					t.Fatalf("the stored token: %v", err)
				}
				if _, err := a.tokens.Resolve("unknown"); !errors.Is(err, tokens.ErrLoading) {
					t.Errorf("an unknown token: %v", err)
				}
				if errors.Is(c.waitsFor, door.ErrUnconfirmed) && (surface{a}).Ready() == nil {
					t.Error("the agent is ready")
				}
				if c.trusts {
					must(as(a, token.SecretID).Value(ctx, "mode"))
					must(as(a, token.SecretID).Token(ctx, "self"))
				}
				stop(t, a)
			}
		})
	}
}

func pollUntil(ctx context.Context, t *testing.T, holds func() bool) {
	t.Helper()
	for tick := time.Tick(time.Millisecond); !holds(); <-tick {
		if ctx.Err() != nil {
			t.Fatal(ctx.Err())
		}
	}
}
