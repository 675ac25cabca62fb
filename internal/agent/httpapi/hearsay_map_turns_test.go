package httpapi

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/pace"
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

// stall sends a request, and reads nothing until the result is called. That reports whether the response goes on to a line with some text.
func stall(t *testing.T, conn net.Conn, path string) (readsOn func(text string) bool) {
	t.Helper()
	_, err := io.WriteString(conn, "GET "+api.MapsPath+"m/"+path+" HTTP/1.1\r\nHost: localhost\r\n\r\n")
	check(t, err)
	time.Sleep(100 * time.Millisecond) // so the requests come in order
	return func(text string) bool {
		defer conn.Close()
		resp, err := http.ReadResponse(bufio.NewReader(conn), nil) //nolint:bodyclose // that would wait for the end of a watch
		if err != nil {
			return false
		}
		for lines := bufio.NewReader(resp.Body); err == nil; {
			var line string
			line, err = lines.ReadString('\n')
			if strings.Contains(line, text) {
				return true
			}
		}
		return false
	}
}

func TestAStalledResponseGivesWayOnlyToARequestThatWaits(t *testing.T) {
	for path, end := range map[string]string{"keys": `"complete":true`, "backup": "last value", "keys?watch": `"current":true`} {
		t.Run(path, func(t *testing.T) {
			withMapAgents(t, 1, 1, maps.Config{}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
				a := agents[0]
				a.want(http.StatusOK, "PUT", "keys", linesOf("k", 8, strings.Repeat("v", pace.PartMax)))
				a.put("z", "last value")
				connect := a.listen()
				var clients []func(string) bool
				for range listingsMax {
					clients = append(clients, stall(t, connect(), path))
				}
				synctest.Sleep(time.Minute)
				a.want(http.StatusOK, "GET", "backup", "")
				a.want(http.StatusOK, "GET", "keys", "")
				for i, readsOn := range clients {
					if got, want := readsOn(end), i != listingsMax/2; got != want {
						t.Errorf("client %d gets its whole response: %t, want %t", i, got, want)
					}
				}
			})
		})
	}
}

func TestTheFirstOfManySlowWatchersAreSureToFinish(t *testing.T) {
	withMapAgents(t, 1, 1, maps.Config{}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		a := agents[0]
		a.want(http.StatusOK, "PUT", "keys", linesOf("k", 8, strings.Repeat("v", pace.PartMax)))
		connect := a.listen()
		var watchers []func(string) bool
		for range 3 * listingsMax {
			watchers = append(watchers, stall(t, connect(), "keys?watch"))
			time.Sleep(time.Second)
		}
		a.hasKeys("", 8)
		for i, readsOn := range watchers {
			if isCurrent := readsOn(`"current":true`); !isCurrent && i < listingsMax/2 {
				t.Errorf("later watchers have broken off watcher %d", i)
			}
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
