package client

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/client/api"
)

func TestAReadOfStaleDataGetsOneWarning(t *testing.T) {
	for _, c := range []struct {
		status               int
		stale, problem, want string
	}{
		{http.StatusOK, "", "", ""},
		{http.StatusOK, "minority", "", "the agent's data is stale (minority), so this may be out of date"},
		{http.StatusNotFound, "minority", "", "the agent's data is stale (minority), so this may be out of date"},
		{http.StatusOK, "minority", "its own words", "its own words"},
	} {
		agent := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if c.problem != "" {
				w.Header().Set(api.ProblemHeader, c.problem)
			}
			w.Header().Set(api.StaleHeader, c.stale)
			w.WriteHeader(c.status)
		}))
		reader, err := New(agent.Listener.Addr().String(), Options{})
		if err != nil {
			t.Fatal(err)
		}
		var warnings []string
		reader.OnProblem(func(text string) { warnings = append(warnings, text) })
		_, _ = reader.Pair(t.Context(), "k") // only the warnings matter
		agent.Close()
		if got := strings.Join(warnings, "; "); got != c.want {
			t.Errorf("%+v: the warnings are %q", c, got)
		}
	}
}
