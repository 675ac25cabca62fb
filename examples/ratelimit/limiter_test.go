package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// A cluster has a limiter at each of three nodes.
type cluster struct {
	*hearsaytest.Cluster
	t        *testing.T
	limiters [3]*Limiter
}

func start(t *testing.T, rule Rule) *cluster {
	t.Helper()
	c := &cluster{t: t}
	c.Cluster = hearsaytest.New(t, hearsaytest.Options{Nodes: len(c.limiters), Program: func(ctx context.Context, i int, node *hearsay.Node) {
		var err error
		if c.limiters[i], err = NewLimiter(ctx, node, rule); err != nil {
			t.Error(err)
		}
	}})
	for i := range c.limiters {
		c.settle(i)
	}
	return c
}

func (c *cluster) settle(i int) {
	c.t.Helper()
	synctest.Wait() // for the program of the node
	if err := c.limiters[i].debts.WaitSettled(c.t.Context()); err != nil {
		c.t.Fatal(err)
	}
}

// burst makes concurrent requests at all running nodes, and fails unless the given number of them is allowed.
func (c *cluster) burst(client string, requests, want int) {
	c.t.Helper()
	running := c.Running()
	var allowed atomic.Int64
	var all sync.WaitGroup
	for i := range requests {
		all.Go(func() {
			wait, err := c.limiters[running[i%len(running)]].Allow(c.t.Context(), client)
			if err != nil {
				c.t.Error(err)
			} else if wait == 0 {
				allowed.Add(1)
			}
		})
	}
	all.Wait()
	if allowed.Load() != int64(want) {
		c.t.Fatalf("%d of %d requests of %s were allowed, want %d", allowed.Load(), requests, client, want)
	}
}

func TestTheLimitIsExactAcrossNodesAndRefills(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := start(t, Rule{Limit: 10, Period: 20 * time.Second})
		c.burst("alice", 30, 10)
		c.burst("bob", 30, 10)

		w := httptest.NewRecorder()
		handler(c.limiters[0]).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/alice", nil))
		if after := w.Header().Get("Retry-After"); w.Code != http.StatusTooManyRequests || after != "2" {
			t.Errorf("the status is %d, and Retry-After is %q", w.Code, after)
		}

		time.Sleep(7 * time.Second)
		c.burst("alice", 30, 3)

		time.Sleep(21 * time.Second)
		if keys, err := c.limiters[0].debts.Len(t.Context()); keys != 0 || err != nil {
			t.Errorf("idle clients have left %d keys: %v", keys, err)
		}
		c.burst("alice", 30, 10)
	})
}

func TestTheLimitHoldsThroughARollingRestartAndACrash(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		c := start(t, Rule{Limit: 10, Period: 24 * time.Hour})
		for i := range c.limiters {
			c.burst("alice", 2, 2)
			if err := c.Restart(i); err != nil {
				t.Fatal(err)
			}
			c.settle(i)
		}
		owner := c.limiters[0].debts.Locate("alice")[0]
		for i := range c.limiters {
			if c.Node(i).Self().ID == owner {
				c.Crash(i)
			}
		}
		c.burst("alice", 30, 4)
	})
}
