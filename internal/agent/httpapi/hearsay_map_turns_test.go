package httpapi

import (
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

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

// breakableWriter is a stalledWriter whose write fails if its deadline is moved into the past.
type breakableWriter struct {
	*httptest.ResponseRecorder
	ctx   context.Context
	abort context.CancelFunc
}

func (w breakableWriter) Write([]byte) (int, error) {
	<-w.ctx.Done()
	return 0, os.ErrDeadlineExceeded
}

func (w breakableWriter) SetWriteDeadline(deadline time.Time) error {
	if !deadline.IsZero() && deadline.Before(time.Now()) {
		w.abort()
	}
	return nil
}

func TestAStalledListingGivesWayOnlyToARequestThatWaits(t *testing.T) {
	withMapAgents(t, 1, 1, maps.Config{}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		a := agents[0]
		a.put("k", "v")
		all, abortAll := context.WithCancel(t.Context())
		var clients sync.WaitGroup
		defer clients.Wait()
		defer abortAll()
		var ended atomic.Int64
		for range listingsMax {
			r := httptest.NewRequestWithContext(t.Context(), "GET", "http://localhost"+api.MapsPath+"m/keys", nil)
			r.RemoteAddr = "127.0.0.1:5"
			w := breakableWriter{ResponseRecorder: httptest.NewRecorder()}
			w.ctx, w.abort = context.WithCancel(all)
			clients.Go(func() {
				a.server.ServeHTTP(w, r)
				ended.Add(1)
			})
		}
		synctest.Sleep(time.Minute)
		if n := ended.Load(); n != 0 {
			t.Errorf("%d listings have ended although nobody waits", n)
		}
		a.want(http.StatusOK, "GET", "backup", "")
		a.want(http.StatusOK, "GET", "keys", "")
		synctest.Wait()
		if n := ended.Load(); n != 1 {
			t.Errorf("%d listings have ended for one turn", n)
		}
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
