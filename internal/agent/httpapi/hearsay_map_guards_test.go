package httpapi

import (
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/agent/maps"
)

// As a page, a stored value could act with the token of the dashboard.
func TestABrowserRunsNothingThatAMapStores(t *testing.T) {
	withMapAgents(t, 1, 1, maps.Config{}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		agents[0].put("k", "<html><script></script></html>")
		for path, want := range map[string]string{"keys/k": "application/octet-stream", "backup": "application/octet-stream", "keys": "application/x-ndjson"} {
			h := agents[0].want(200, "GET", path, "").Header()
			isSandboxed := strings.Contains(h.Get("Content-Security-Policy"), "sandbox")
			if h.Get("Content-Type") != want || (path != "keys" && !isSandboxed) {
				t.Errorf("%s has the header %v", path, h)
			}
		}
	})
}

func TestAMalformedRequestForAMapIsNotTakenForAPlainOne(t *testing.T) {
	withMapAgents(t, 1, 1, maps.Config{}, func(_ *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		a := agents[0]
		a.put("k", "v")
		a.want(400, "DELETE", "keys/k", "", "If-Match", "")
		a.want(400, "GET", "keys/k", "", "If-Match", "")
		a.want(400, "GET", "keys?keys-only=perhaps", "")
		a.has("k", "v")
	})
}

// The path decides which permission a request needs.
func TestOnlyTheKeyOfAMapIsEscapedInAPath(t *testing.T) {
	for path, want := range map[string]string{
		api.MapsPath + "m/keys/../../n/keys/k": api.MapsPath + "m/keys/%2E%2E%2F%2E%2E%2Fn%2Fkeys%2Fk",
		api.MapsPath + "m//backup":             api.MapsPath + "m//backup",
		"/keys/a//b":                           "/keys/a//b",
	} {
		r := httptest.NewRequestWithContext(t.Context(), "GET", path, nil)
		if got := withLiteralMapKey(r).URL.EscapedPath(); got != want || r.URL.EscapedPath() != path {
			t.Errorf("%s has become %s, want %s", path, got, want)
		}
	}
}
