package httpapi

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// threeAgents starts agents in virtual time. While cut is set, the last one reaches no other.
func threeAgents(t *testing.T, cut *atomic.Bool) (all []*Server) {
	t.Helper()
	last := netip.MustParseAddr("10.0.0.3")
	network := mem.NewNetwork(mem.Options{Cut: func(a, b netip.AddrPort) bool { return cut.Load() && (a.Addr() == last) != (b.Addr() == last) }})
	for _, host := range []string{"1", "2", "3"} {
		transport, err := network.Listen(netip.MustParseAddrPort("10.0.0." + host + ":7946"))
		check(t, err)
		var seeds []string
		if host != "1" { // without seeds, the first node starts the cluster at once
			seeds = []string{"10.0.0.1"}
		}
		n, err := hearsay.Start(t.Context(), hearsay.Config{
			Name: "n" + host, Ring: seal.DevRing("test"), Logger: discard, Transport: transport, Seeds: seeds,
		})
		check(t, err)
		t.Cleanup(func() { n.Close() })
		c, err := catalog.Start(catalog.Config{Node: n, Logger: discard})
		check(t, err)
		t.Cleanup(c.Close)
		all = append(all, New(Config{Node: n, Agent: newFake(), Catalog: c, Logger: discard, Metrics: http.NotFoundHandler(), Freshness: n.Freshness}))
	}
	return all
}

// sendAsync makes a request, "METHOD PATH", and sends its answer when that has ended.
func sendAsync(ctx context.Context, s *Server, request string) <-chan *httptest.ResponseRecorder {
	method, path, _ := strings.Cut(request, " ")
	done := make(chan *httptest.ResponseRecorder, 1)
	r, w := httptest.NewRequestWithContext(ctx, method, "http://localhost"+path, nil), httptest.NewRecorder()
	r.RemoteAddr = "127.0.0.1:1"
	go func() {
		s.ServeHTTP(w, r)
		done <- w
	}()
	return done
}

func TestTheSmallerSideOfAPartitionSaysHowOldItIs(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		var cut atomic.Bool
		all := threeAgents(t, &cut)
		larger, smaller := all[0], all[2]
		ask := func(s *Server, request string) *httptest.ResponseRecorder {
			return <-sendAsync(t.Context(), s, request)
		}
		current := func(s *Server) {
			t.Helper()
			for _, path := range []string{"kv/k?consistent", "health/state/any?consistent", "catalog/services?stale&max_stale=2s"} {
				if w := ask(s, "GET /v1/"+path); w.Code != http.StatusOK || w.Header().Get(api.AgeHeader) != "0" {
					t.Fatalf("%s: %d %v %s", path, w.Code, w.Header(), w.Body)
				}
			}
		}
		ask(larger, "PUT /v1/kv/k")
		time.Sleep(10 * time.Second)
		for i := range 1200 { // a minute with steady writes, and an idle one
			if i < 600 {
				ask(all[i%3], "PUT /v1/kv/steady"+strings.Repeat("x", i%50))
			}
			current(smaller)
			time.Sleep(100 * time.Millisecond)
		}

		blocking := "GET /v1/kv/k?wait=40s&index=" + ask(smaller, "GET /v1/kv/k").Header().Get("X-Consul-Index")
		limited, unlimited := sendAsync(t.Context(), smaller, blocking+"&max_stale=20s"), sendAsync(t.Context(), smaller, blocking)
		stream := sendAsync(t.Context(), smaller, "GET /v1/hearsay/watch?key=k&max_stale=20s")
		synctest.Wait()
		cut.Store(true)
		time.Sleep(15 * time.Second)
		if len(stream) > 0 || ask(smaller, "GET /v1/kv/k?max_stale=20s").Code != http.StatusOK {
			t.Error("data within its limit is refused")
		}
		time.Sleep(time.Minute)
		if len(stream) == 0 {
			t.Error("a stream outlasts its limit")
		}
		if w := <-limited; w.Code != http.StatusInternalServerError || w.Header().Get("X-Consul-Index") != "" || w.Header().Get(api.ReasonHeader) != string(api.ReasonStale) {
			t.Errorf("a blocking query with a limit: %d %v %s", w.Code, w.Header(), w.Body)
		}
		if w := <-unlimited; w.Code != http.StatusOK || w.Header().Get(api.AgeHeader) == "0" || w.Header().Get(api.StaleHeader) == "" {
			t.Errorf("a blocking query without a limit: %d %v", w.Code, w.Header())
		}
		current(larger)

		cut.Store(false)
		time.Sleep(2 * time.Minute)
		current(smaller)
	})
}
