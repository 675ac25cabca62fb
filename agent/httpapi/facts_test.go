package httpapi

import (
	"context"
	"net/http"
	"sync"
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/agent/catalog"
)

// Each request changes a key whose last write arrives only while the request waits for the facts.
func TestChangesApplyToWritesThatACrashHasLost(t *testing.T) {
	const node, old, lost = catalog.ExternalPrefix + "/nas/node", `{"address":"10.0.0.1"}`, `{"address":"10.0.0.2"}`
	for _, tt := range []struct{ method, path, body, key, before, want string }{
		{"DELETE", "/v1/kv/k", "", "k", "", ""},
		{"DELETE", "/v1/kv/k?recurse", "", "k", "", ""},
		{"POST", "/v1/hearsay/kv", `[{"key": "k", "value": "b2xk"}]`, "k", "old", "old"},
		{"PUT", "/v1/catalog/deregister", `{"Node": "nas"}`, node, "", ""},
		{"PUT", "/v1/catalog/register", `{"Node": "nas", "Address": "10.0.0.1"}`, node, old, old},
	} {
		var arrive func()
		n, _, addr := agentWith(t, "a", func(cfg *Config, n *hearsay.Node) {
			c, err := catalog.Start(catalog.Config{Node: n, Logger: discard})
			check(t, err)
			t.Cleanup(c.Close)
			put := func(value string) {
				if _, err := n.Facts("").Put(t.Context(), tt.key, value); err != nil {
					t.Error(err)
				}
			}
			if tt.before != "" {
				put(tt.before)
			}
			arrive = sync.OnceFunc(func() { put(lost) })
			cfg.Catalog, cfg.AwaitFacts = c, func(context.Context) { arrive() }
		})
		got := consul(t, tt.method, addr, tt.path, tt.body)
		arrive() // too late, if the request has not waited
		if f, _ := n.Facts("").Get(tt.key); got.status != http.StatusOK || f.Value != tt.want {
			t.Errorf("%s %s: status %d, and the value is %q, want %q", tt.method, tt.path, got.status, f.Value, tt.want)
		}
	}
}
