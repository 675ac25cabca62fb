package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
)

func TestCartsSurviveARollingRestartAndACrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const instances, users = 4, 20
		var handlers [instances]http.Handler
		c := hearsaytest.New(t, hearsaytest.Options{Nodes: instances, Program: func(ctx context.Context, i int, node *hearsay.Node) {
			server := new(http.Server)
			err := serve(ctx, node, server, func() error { // in place of a socket
				handlers[i] = server.Handler
				<-ctx.Done()
				return nil
			})
			if err != nil && !errors.Is(err, hearsay.ErrClosed) { // a crash ends the node first
				t.Errorf("instance %d: %v", i, err)
			}
		}})
		request := func(i int, method, path string) string {
			t.Helper()
			w := httptest.NewRecorder()
			handlers[i].ServeHTTP(w, httptest.NewRequest(method, path, nil))
			if w.Code != http.StatusOK {
				t.Fatalf("%s %s at instance %d: %d %s", method, path, i, w.Code, w.Body)
			}
			return strings.TrimSpace(w.Body.String())
		}
		time.Sleep(15 * time.Second) // a new map waits that long, in case a running cluster has it
		for i := range instances {
			request(i, http.MethodGet, "/ready")
		}
		for i := range instances {
			for user := range users {
				request(i, http.MethodPost, fmt.Sprintf("/carts/%d/item%d", user, i))
			}
			if err := c.Restart(i); err != nil {
				t.Fatal(err)
			}
			request(i, http.MethodGet, "/ready")
		}
		c.Crash(0)
		for user := range users {
			if cart := request(1, http.MethodGet, fmt.Sprint("/carts/", user)); cart != `["item0","item1","item2","item3"]` {
				t.Errorf("user %d has %s", user, cart)
			}
		}
		if page := request(1, http.MethodGet, "/metrics"); !strings.Contains(page, `hearsay_shard_lost_total{map="carts"} 0`) {
			t.Errorf("the metrics are:\n%s", page)
		}
	})
}
