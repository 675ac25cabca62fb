package federation

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/federation/watch"
)

// linkTo returns a link with a real HTTP connection to each handler, without TLS.
func linkTo(t *testing.T, gateways ...http.HandlerFunc) *link {
	t.Helper()
	l := new(link)
	for _, handler := range gateways {
		s := httptest.NewServer(handler)
		t.Cleanup(s.Close)
		transport := http.Transport{DialTLSContext: new(net.Dialer).DialContext}
		client, err := transport.NewClientConn(t.Context(), "https", s.Listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = client.Close() })
		c := &conn{from: "eu", to: "us", http: client}
		c.probed.Store(new(time.Time))
		l.peers = append(l.peers, &peer{path: &linkPath{conn: c}})
	}
	return l
}

func TestALinkRepeatsAReadAtAnotherGatewayButNeverAWrite(t *testing.T) {
	for _, reason := range []api.Reason{api.ReasonNotReady, api.ReasonStale, api.ReasonClosed} {
		unavailable := func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(api.ReasonHeader, string(reason))
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		for method, repeated := range map[string]bool{http.MethodGet: true, http.MethodHead: true, http.MethodPut: false} {
			l := linkTo(t, unavailable, func(http.ResponseWriter, *http.Request) {})
			_, err := l.carry(t.Context(), &watch.Call{Request: Request{Method: method, Path: "/v1/kv/k"}}, func() {})
			if (err == nil) != repeated {
				t.Errorf("%s after %s: %v", method, reason, err)
			}
		}
	}
}

func TestALinkCarriesTheIndexOfABlockingQueryBothWays(t *testing.T) {
	l := linkTo(t, func(w http.ResponseWriter, r *http.Request) { w.Header().Set(indexHeader, r.URL.Query().Get("index")) })
	resp, err := l.carry(t.Context(), &watch.Call{Request: Request{Method: http.MethodGet, Path: "/v1/kv/k", Index: 7}}, func() {})
	if err != nil || resp.Index != 7 {
		t.Errorf("%+v, %v; want index 7", resp, err)
	}
}
