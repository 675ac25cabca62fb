package main

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/sim"
)

var rule = Rule{Limit: 10, Seconds: 3600}

// spend makes requests at a limiter, and fails unless it allows the given number of them.
func spend(t *testing.T, l *Limiter, requests, want int) {
	t.Helper()
	allowed := 0
	for range requests {
		ok, err := l.Allow(t.Context(), "alice")
		if err != nil {
			t.Fatal(err)
		}
		if ok {
			allowed++
		}
	}
	if allowed != want {
		t.Fatalf("%d of %d requests were allowed, want %d", allowed, requests, want)
	}
}

// allCount returns a condition: all limiters have counted that many requests.
func allCount(limiters []*Limiter, want int64) func() bool {
	return func() bool {
		return !slices.ContainsFunc(limiters, func(l *Limiter) bool {
			used, err := l.Used("alice")
			return err != nil || used != want
		})
	}
}

func TestCountsSurviveAPartitionAndARestartOfAllNodes(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	lab := sim.New(t, sim.Options{Nodes: 20, Seed: 1, KeepDisk: true})
	limiters := make([]*Limiter, lab.Len())
	lab.OnStart(func(n *sim.Node) { limiters[n.Index()] = NewLimiter(n, n.Now) })
	if err := limiters[0].SetRule(t.Context(), "alice", rule); err != nil {
		t.Fatal(err)
	}

	lab.Cut(sim.Span(0, 10), sim.Span(10, 20))
	spend(t, limiters[3], 4, 4)
	spend(t, limiters[15], 3, 3)
	lab.Advance(time.Minute)
	lab.Heal()
	lab.AdvanceUntil(time.Minute, "the sum of both sides", allCount(limiters, 7))

	lab.Advance(2 * time.Second) // a crash loses the counts of the last second
	for i := range lab.Len() {
		lab.Kill(i)
	}
	for i := range lab.Len() {
		lab.Start(i)
	}
	spend(t, limiters[7], 5, 3) // from its disk, before it has heard of any member
	lab.AdvanceUntil(time.Minute, "the limit at all nodes", allCount(limiters, 10))
	spend(t, limiters[19], 1, 0)

	lab.Advance(time.Duration(rule.Seconds)*time.Second - lab.Now())
	spend(t, limiters[19], 1, 1)
}

func TestCountsSurviveARestartOfAllNodesOnSockets(t *testing.T) {
	testsize.Slow(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	dir, now := t.TempDir(), time.Now() // one window, however long the test takes
	start := func() (nodes []*hearsay.Node, limiters []*Limiter) {
		for i := range 3 {
			cfg := hearsay.Local()
			cfg.Name, cfg.Bind, cfg.Ring, cfg.Logger = fmt.Sprint("n", i), "127.0.0.1:0", seal.DevRing("test"), slog.New(slog.DiscardHandler)
			cfg.DataDir = filepath.Join(dir, cfg.Name)
			if i > 0 {
				cfg.Seeds = []string{nodes[0].Self().Addr.String()}
			}
			node, err := hearsay.Start(ctx, cfg)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = node.Close() })
			nodes, limiters = append(nodes, node), append(limiters, NewLimiter(node, func() time.Time { return now }))
		}
		return nodes, limiters
	}
	await := func(what string, holds func() bool) {
		for !holds() {
			select {
			case <-time.After(10 * time.Millisecond):
			case <-ctx.Done():
				t.Fatalf("not in time: %s", what)
			}
		}
	}

	nodes, limiters := start()
	if err := limiters[1].SetRule(ctx, "alice", rule); err != nil {
		t.Fatal(err)
	}
	spend(t, limiters[1], 7, 7)
	await("the count at all nodes", allCount(limiters, 7))
	for _, node := range nodes {
		if err := node.Close(); err != nil {
			t.Fatal(err)
		}
	}

	_, limiters = start()
	spend(t, limiters[2], 5, 3)
	await("the limit at all nodes", allCount(limiters, 10))
}
