package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/agent/maps"
)

func TestOnlyAPlainReadOfAMapUsesANearCopy(t *testing.T) {
	withMapAgents(t, 2, 2, maps.Config{Cache: true, NearTTL: time.Hour}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		send := func(agent int, method, query, body, header, etag string) *httptest.ResponseRecorder {
			r := httptest.NewRequestWithContext(t.Context(), method, "http://localhost:1/v1/hearsay/maps/m/keys/k"+query, strings.NewReader(body))
			r.RemoteAddr = "127.0.0.1:5"
			if header != "" {
				r.Header.Set(header, etag)
			}
			w := httptest.NewRecorder()
			agents[agent].server.ServeHTTP(w, r)
			return w
		}
		send(1, http.MethodPut, "", "old", "", "")
		send(0, http.MethodGet, "", "", "", "")
		send(1, http.MethodPut, "", "new", "", "")
		etag := send(1, http.MethodGet, "", "", "", "").Header().Get("ETag")
		for _, c := range []struct {
			query, header string
			status        int
			body          string
		}{
			{"", "", http.StatusOK, "old"},
			{"", "If-Match", http.StatusOK, "new"},
			{"", "If-None-Match", http.StatusNotModified, ""},
			{"?wait=1s", "If-None-Match", http.StatusNotModified, ""},
		} {
			if w := send(0, http.MethodGet, c.query, "", c.header, etag); w.Code != c.status || w.Body.String() != c.body {
				t.Errorf("%+v: got %d and %q", c, w.Code, w.Body)
			}
		}
	})
}
