package dns

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	miekg "github.com/miekg/dns"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/audit"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
	"github.com/hearsay-gossip/hearsay/seal"
)

func TestAnswersShowWhatTheDefaultTokenMayRead(t *testing.T) {
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	cfg := hearsay.Local()
	cfg.Name, cfg.Ring, cfg.Logger = "store", seal.DevRing(t.Name()), discard
	node, err := hearsay.Start(t.Context(), cfg)
	check(nil, err)
	defer node.Close()
	for _, mode := range []string{tokens.Enforce, tokens.Log} {
		var loading error
		var lines bytes.Buffer
		store := tokens.New(tokens.Config{
			Node: node, Mode: mode, Logger: discard, Loaded: func() error { return loading }, Save: func(context.Context) error { return nil },
		})
		s, c := serverOf(t, func(c *Config) { c.Tokens, c.Audit = store, audit.To(slog.NewTextHandler(&lines, nil)) })
		offer(t, c, catalog.Service{Name: "web", Address: "10.0.0.1"}, catalog.Service{Name: "db", Address: "10.0.0.2", Tags: []string{"primary", "west.eu"}},
			catalog.Service{Name: "alias", Address: "db.service.consul"})
		use := func(rules string) {
			p, secret := acl.Policy{Name: tokens.NewID(), Rules: rules}, tokens.NewID()
			check(store.PutPolicy(t.Context(), &p))
			check(store.CreateToken(t.Context(), &acl.Token{Accessor: tokens.NewID(), Hash: acl.HashOf(secret), Grants: acl.Grants{Policies: []string{p.ID}}}))
			store.SetDefault(secret)
		}
		want := func(code int, names ...string) {
			t.Helper()
			for _, name := range names {
				req, m := new(miekg.Msg).SetQuestion(name, miekg.TypeANY), new(miekg.Msg)
				text, err := s.answer(s.newQuery(req, false, client)) // with the cache
				check(nil, errors.Join(err, m.Unpack(text)))
				if mode == tokens.Log && m.Rcode != miekg.RcodeSuccess || mode == tokens.Enforce && m.Rcode != code {
					t.Errorf("%s: %s: %s", mode, name, told(m))
				}
			}
		}
		const web, db, host = "web.service.consul.", "db.service.consul.", "n.1.node.consul."
		use(`service_prefix "" { policy = "read" } node_prefix "" { policy = "read" }`)
		want(miekg.RcodeSuccess, web, db, host)
		use(`service_prefix "" { policy = "read" } service "db" { policy = "deny" } node_prefix "" { policy = "read" }`)
		want(miekg.RcodeSuccess, web, host)
		want(miekg.RcodeNameError, db, "DB.service.consul.", "db.query.consul.", "_db._tcp.service.consul.", "_primary.service.consul.")
		want(miekg.RcodeRefused, "2.0.0.10.in-addr.arpa.")
		if got := told(s.ask("alias.service.consul", miekg.TypeA)); strings.Contains(got, "10.0.0.2") != (mode == tokens.Log) {
			t.Errorf("%s: an alias of db: %s", mode, got)
		}
		use(`service_prefix "" { policy = "read" }`)
		want(miekg.RcodeNameError, web, host, "1.node.consul.", "eu.db.service.consul.")
		if m := s.ask("consul", miekg.TypeNS); (len(m.Answer) > 0) != (mode == tokens.Log) {
			t.Errorf("%s: name servers without node:read: %s", mode, told(m))
		}
		want(miekg.RcodeRefused, "1.0.0.127.in-addr.arpa.")
		store.SetDefault("unknown")
		want(miekg.RcodeServerFailure, web)
		store.SetDefault("")
		loading = errors.New("loading")
		want(miekg.RcodeServerFailure, web)
		if got := strings.Count(lines.String(), `object="service \"db\""`); got != 1 {
			t.Errorf("%s: %d lines about db:\n%s", mode, got, &lines)
		}
	}
}
