package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// An embedder may close the catalogue before the server. A watch that spins then keeps this test from ending.
func TestWatchesEndWithTheCatalog(t *testing.T) {
	for name, tt := range map[string]struct {
		path, param, header string // the header of a first response has the value of the parameter
		status              int
	}{
		"a stream of one service":  {path: api.Prefix + "services/web/watch", status: http.StatusOK},
		"a stream of all services": {path: api.Prefix + "services/watch", status: http.StatusOK},
		"a query with an index":    {"/v1/health/service/web", "index", "X-Consul-Index", http.StatusInternalServerError},
		"a query with a hash":      {"/v1/agent/service/web", "hash", contentHashHeader, http.StatusInternalServerError},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				transport, err := mem.NewNetwork(mem.Options{}).Listen(netip.MustParseAddrPort("10.0.0.1:7946"))
				check(t, err)
				n, err := hearsay.Start(t.Context(), hearsay.Config{Name: "a", Ring: seal.DevRing("test"), Logger: discard, Transport: transport})
				check(t, err)
				defer n.Close()
				c, err := catalog.Start(catalog.Config{Node: n, Logger: discard})
				check(t, err)
				check(t, c.Register(catalog.Registration{Service: catalog.Service{Name: "web"}}, true))
				s := New(Config{Node: n, Agent: newFake(), Catalog: c, Logger: discard, Metrics: http.NotFoundHandler()})
				get := func(path string) (*httptest.ResponseRecorder, time.Duration) {
					ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
					defer cancel()
					r, w := httptest.NewRequestWithContext(ctx, http.MethodGet, "http://localhost"+path, nil), httptest.NewRecorder()
					r.RemoteAddr = "127.0.0.1:1"
					begun := time.Now()
					s.ServeHTTP(w, r)
					return w, time.Since(begun)
				}
				time.Sleep(time.Minute) // the service is published
				path := tt.path
				if tt.param != "" {
					first, _ := get(path)
					path += fmt.Sprintf("?%s=%s", tt.param, first.Header().Get(tt.header))
					if w, took := get(path + "&wait=1s"); w.Code != http.StatusOK || took < time.Second {
						t.Errorf("with an open catalog: %d after %v", w.Code, took)
					}
				}
				time.AfterFunc(time.Second, c.Close)
				for _, want := range []time.Duration{time.Second, 0} { // an open watch, and a new one
					w, took := get(path)
					isClosed := w.Header().Get(api.ReasonHeader) == string(api.ReasonClosed)
					if w.Code != tt.status || took != want || isClosed != (tt.status != http.StatusOK) {
						t.Errorf("%d %s after %v, want %d after %v", w.Code, w.Body, took, tt.status, want)
					}
				}
			})
		})
	}
}
