package check

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
)

func TestTheOutputOmitsTheSecretsOfAURL(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.RawQuery != "key=private" {
			w.WriteHeader(http.StatusForbidden)
		}
	}))
	defer server.Close()
	r := New(Config{})
	defer r.Close()
	d := catalog.Definition{HTTP: "http://user:private@" + server.Listener.Addr().String() + "/health?key=private#private"}
	for _, want := range []catalog.Status{catalog.Passing, catalog.Critical} {
		if got := r.askHTTP(t.Context(), &d); got.status != want || strings.Contains(got.output, "private") || !strings.Contains(got.output, "/health") {
			t.Errorf("%s: %s; want %s", got.status, got.output, want)
		}
		server.Close()
	}
}
