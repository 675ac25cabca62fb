package httpapi

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/acl"
	"github.com/hearsay-gossip/hearsay/internal/agent/audit"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/agent/logtail"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
)

const master = "the-management-token"

// ruled is an agent with rules on.
type ruled struct {
	t       *testing.T
	addr    string
	node    *hearsay.Node
	catalog *catalog.Catalog
	store   *tokens.Store
	server  *Server
	loading atomic.Pointer[error] // what the store is told
	audit   auditLines
}

func ruledAgent(t *testing.T, name, mode string, set func(*Config), seeds ...string) *ruled {
	t.Helper()
	a := &ruled{t: t}
	var cfg Config
	a.node, _, _ = agentWith(t, name, func(c *Config, _ *hearsay.Node) { cfg = *c }, seeds...)
	check(t, a.node.Meta().Set(t.Context(), tokens.ModeKey, []byte(mode)))
	a.catalog = keepTimeline(t, &cfg, a.node)
	if len(seeds) == 0 { // or the first answers would warn that the catalog is starting
		a.catalog.WaitSynced(t.Context())
	}
	a.loading.Store(new(error))
	if mode != tokens.Off {
		a.store = tokens.New(tokens.Config{
			Node: a.node, Mode: mode, Logger: discard, Loaded: func() error { return *a.loading.Load() }, Save: func(context.Context) error { return nil },
		})
		var running sync.WaitGroup
		running.Go(func() { a.store.Run(t.Context()) })
		t.Cleanup(running.Wait)
	}
	_, cfg.Log = logtail.New(discard.Handler())
	cfg.Catalog, cfg.Keys, cfg.Tokens, cfg.Audit = a.catalog, oneKey{}, a.store, audit.To(slog.NewJSONHandler(&a.audit, nil))
	cfg.Queries = withFallback(a.node, a.catalog)
	if set != nil {
		set(&cfg)
	}
	a.server, a.addr = start(t, newFake(), func(c *Config) { *c = cfg })
	a.server.SetToken(master)
	return a
}

// open sends a request, and returns when its answer begins.
func (a *ruled) open(secret, method, path, body string) *http.Response {
	a.t.Helper()
	req, err := http.NewRequestWithContext(a.t.Context(), method, "http://"+a.addr+path, strings.NewReader(body))
	check(a.t, err)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set(api.TokenHeader, secret)
	resp, err := http.DefaultTransport.RoundTrip(req)
	check(a.t, err)
	return resp
}

func (a *ruled) do(secret, method, path, body string) answered {
	a.t.Helper()
	resp := a.open(secret, method, path, body)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	check(a.t, err)
	return answered{resp.StatusCode, resp.Header, string(text)}
}

// must makes a request as the manager.
func (a *ruled) must(method, path, body string) string {
	a.t.Helper()
	got := a.do(master, method, path, body)
	if got.status != http.StatusOK {
		a.t.Fatalf("%s %s %s: %d %s", method, path, body, got.status, got.text)
	}
	return got.text
}

func jsonOf(v any) string {
	text, _ := json.Marshal(v)
	return string(text)
}

// holder is a token with a policy of its own.
type holder struct{ secret, accessor, policy string }

func (a *ruled) holderOf(rules string) holder {
	a.t.Helper()
	p := acl.Policy{Name: tokens.NewID(), Rules: rules}
	_, err := a.store.PutPolicy(a.t.Context(), &p)
	check(a.t, err)
	h := holder{tokens.NewID(), tokens.NewID(), p.ID}
	_, err = a.store.CreateToken(a.t.Context(), &acl.Token{Accessor: h.accessor, Hash: acl.HashOf(h.secret), Grants: acl.Grants{Policies: []string{p.ID}}})
	check(a.t, err)
	return h
}

func (a *ruled) setRules(h holder, rules string) {
	a.t.Helper()
	a.must("PUT", "/v1/acl/policy/"+h.policy, jsonOf(api.ACLPolicy{Name: h.policy, Rules: rules}))
}

// step is a request with a token, and the answer that it must get.
type step struct {
	secret, method, path, body string
	status                     int
	want                       string // a part of the body; all of it after "=", and what it must lack after "!"
}

func (a *ruled) check(steps []step) {
	a.t.Helper()
	for _, s := range steps {
		got := a.do(s.secret, s.method, s.path, s.body)
		good := strings.Contains(got.text, s.want)
		if all, exact := strings.CutPrefix(s.want, "="); exact {
			good = strings.TrimSpace(got.text) == all
		} else if part, not := strings.CutPrefix(s.want, "!"); not {
			good = !strings.Contains(got.text, part)
		}
		if got.status != s.status || !good {
			a.t.Errorf("%s %s %.200s: %d %.400s, want %d and %s", s.method, s.path, s.body, got.status, got.text, s.status, s.want)
		}
	}
}

// auditLines collects the audit log.
type auditLines struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *auditLines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

// take returns what was written since the last call.
func (l *auditLines) take() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.text.Reset()
	return l.text.String()
}
