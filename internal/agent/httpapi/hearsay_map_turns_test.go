package httpapi

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/agent/maps"
)

// stalledWriter is the connection of a client that reads nothing until resume is closed.
type stalledWriter struct {
	*httptest.ResponseRecorder
	resume <-chan struct{}
}

func (w stalledWriter) Write(b []byte) (int, error) {
	<-w.resume
	return w.ResponseRecorder.Write(b)
}

func TestListingsAndBackupsTakeTurns(t *testing.T) {
	withMapAgents(t, 1, 1, maps.Config{}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		a, resume := agents[0], make(chan struct{})
		a.put("k", "v")
		var clients sync.WaitGroup
		for range listingsMax {
			r := httptest.NewRequestWithContext(t.Context(), "GET", "http://localhost"+api.MapsPath+"m/keys", nil)
			r.RemoteAddr = "127.0.0.1:5"
			clients.Go(func() { a.server.ServeHTTP(stalledWriter{httptest.NewRecorder(), resume}, r) })
		}
		synctest.Wait()
		a.want(http.StatusServiceUnavailable, "GET", "keys", "")
		a.want(http.StatusServiceUnavailable, "GET", "backup", "")
		a.has("k", "v")

		for range 2 * listingsMax {
			clients.Go(func() { a.want(http.StatusOK, "GET", "backup", "") })
		}
		synctest.Wait()
		close(resume)
		clients.Wait()
	})
}

func TestWritesOfLargeValuesTakeTurns(t *testing.T) {
	withMapAgents(t, 1, 1, maps.Config{}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		a, resume := agents[0], make(chan struct{})
		large := strings.Repeat("v", smallValueMax) + "end"
		var clients sync.WaitGroup
		for range largeWritesMax {
			r := httptest.NewRequestWithContext(t.Context(), "PUT", "http://localhost"+api.MapsPath+"m/keys/k", &stalledBody{strings.NewReader(large), resume})
			r.RemoteAddr = "127.0.0.1:5"
			clients.Go(func() { a.server.ServeHTTP(httptest.NewRecorder(), r) })
		}
		synctest.Wait()
		a.want(http.StatusServiceUnavailable, "PUT", "keys/refused", large)
		a.want(http.StatusNotFound, "GET", "keys/refused", "")
		a.put("small", large[:smallValueMax])

		clients.Go(func() { a.want(http.StatusOK, "PUT", "keys/late", large) })
		synctest.Wait()
		close(resume)
		clients.Wait()
		a.has("late", large)
	})
}

// stalledBody is the body of a request that does not end until resume is closed.
type stalledBody struct {
	content *strings.Reader
	resume  <-chan struct{}
}

func (b *stalledBody) Read(p []byte) (int, error) {
	if b.content.Len() == 0 {
		<-b.resume
	}
	return b.content.Read(p)
}
