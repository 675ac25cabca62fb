package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
	"github.com/hearsay-gossip/hearsay/internal/door"
)

func TestAnAgentThatIsNotLoadedDoesNotListItsDatacenterAlone(t *testing.T) {
	whileLoading(t, func(t *testing.T, set func(error), ask func(string) *httptest.ResponseRecorder) {
		for shows := door.ShowsNothing; shows <= door.ShowsEverything; shows++ {
			set(door.Unloaded{Cause: door.ErrNoSeed, Shows: shows})
			if w := ask("GET /v1/catalog/datacenters"); w.Code != http.StatusInternalServerError || !strings.Contains(w.Body.String(), "no seed") {
				t.Errorf("showing %d: %d %q", shows, w.Code, w.Body)
			}
		}
		set(nil)
		if w := ask("GET /v1/catalog/datacenters"); w.Code != http.StatusOK || w.Header().Get(api.ProblemHeader) != "" {
			t.Errorf("loaded: %d %v", w.Code, w.Header())
		}
	})
}

func TestOtherViewsOfTheClusterWarnWhileLoading(t *testing.T) {
	whileLoading(t, func(t *testing.T, set func(error), ask func(string) *httptest.ResponseRecorder) {
		set(door.Unloaded{Cause: door.ErrNoSeed})
		for request, warns := range map[string]bool{
			"GET /v1/hearsay/retire": true, "GET /v1/hearsay/problems?all": true, "GET /v1/hearsay/problems": false,
		} {
			if w := ask(request); w.Code != http.StatusOK || strings.Contains(w.Header().Get(api.ProblemHeader), "no seed") != warns {
				t.Errorf("%s: %d %v", request, w.Code, w.Header())
			}
		}
	})
}

func TestTokensFromTheDiskAreListedWithAWarning(t *testing.T) {
	a := ruledAgent(t, "a", tokens.Enforce, func(c *Config) {
		c.Tokens = tokens.New(tokens.Config{
			Node: c.Node.(*hearsay.Node), Mode: tokens.Enforce, Logger: discard,
			Loaded: func() error { return door.ErrNoName }, TrustsDisk: func(error) bool { return true },
		})
	})
	if got := a.do(master, "GET", "/v1/acl/tokens", ""); !strings.Contains(got.header.Get(api.ProblemHeader), "may be incomplete") {
		t.Errorf("%+v", got)
	}
}
