package httpapi

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/agent/maps"
	"github.com/hearsay-gossip/hearsay/internal/agent/tokens"
)

func TestAWatchAndABatchEndWithTheirToken(t *testing.T) {
	withMapAgents(t, 1, 1, maps.Config{}, func(t *testing.T, c *hearsaytest.Cluster, agents []*mapAgent) {
		store := tokens.New(tokens.Config{
			Node: c.Node(0), Mode: tokens.Enforce, Logger: discard, Loaded: func() error { return nil }, Save: func(context.Context) error { return nil },
		})
		go store.Run(t.Context())
		cfg := agents[0].server.cfg
		cfg.Tokens = store
		server := New(cfg)
		defer server.cancel()
		server.SetToken(master)
		serve := func(secret, method, path string, body io.Reader) *httptest.ResponseRecorder {
			r, w := httptest.NewRequestWithContext(t.Context(), method, "http://localhost"+path, body), httptest.NewRecorder()
			r.RemoteAddr = "127.0.0.1:5"
			r.Header.Set(api.TokenHeader, secret)
			server.ServeHTTP(w, r)
			return w
		}
		writer := (&ruled{t: t, store: store}).holderOf(`map "m" { policy = "write" }`)

		body, sender := io.Pipe()
		var watch, batch *httptest.ResponseRecorder
		var requests sync.WaitGroup
		requests.Go(func() { watch = serve(writer.secret, "GET", api.MapsPath+"m/keys?watch", nil) })
		requests.Go(func() { batch = serve(writer.secret, "PUT", api.MapsPath+"m/keys", body) })
		_, err := io.WriteString(sender, linesOf("before", 2, "v"))
		check(t, err)
		time.Sleep(time.Second)
		if w := serve(master, "DELETE", api.ACLPath+"token/"+writer.accessor, nil); w.Code != http.StatusOK {
			t.Fatal(w.Body)
		}
		synctest.Wait()
		_, err = io.WriteString(sender, linesOf("after", 2, "v"))
		check(t, err)
		requests.Wait()

		if p := problemIn(t, batch.Body); batch.Code != http.StatusForbidden || p.Written != 2 {
			t.Errorf("the batch ends with %d %+v", batch.Code, p)
		}
		agents[0].hasKeys("after", 0)
		if !strings.Contains(watch.Body.String(), `{"current":true}`) {
			t.Errorf("the watch has got %q", watch.Body)
		}
	})
}

func TestAWatchAndABatchEndWhenTheOneTokenIsReplaced(t *testing.T) {
	withMapAgents(t, 1, 1, maps.Config{}, func(t *testing.T, _ *hearsaytest.Cluster, agents []*mapAgent) {
		server := agents[0].server
		server.SetToken(master)
		body, sender := io.Pipe()
		watch, batch := httptest.NewRecorder(), httptest.NewRecorder()
		var requests sync.WaitGroup
		requests.Go(func() { server.ServeHTTP(watch, from(outsider, "GET", api.MapsPath+"m/keys?watch&token="+master)) })
		requests.Go(func() {
			r := from(outsider, "PUT", api.MapsPath+"m/keys?token="+master)
			r.Body = body
			server.ServeHTTP(batch, r)
		})
		_, err := io.WriteString(sender, linesOf("before", 2, "v"))
		check(t, err)
		time.Sleep(time.Second)
		server.SetToken("another-token-of-some-length")
		_, err = io.WriteString(sender, linesOf("after", 2, "v"))
		check(t, err)
		requests.Wait()

		if p := problemIn(t, batch.Body); batch.Code != http.StatusUnauthorized || p.Written != 2 {
			t.Errorf("the batch ends with %d %+v", batch.Code, p)
		}
		if !strings.Contains(watch.Body.String(), `{"current":true}`) {
			t.Errorf("the watch has got %q", watch.Body)
		}
	})
}
