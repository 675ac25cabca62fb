package shard_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/base/bubble"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/shard"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// firstIsSeed makes node 0 the only seed of the others, and gives it none.
func firstIsSeed(i int, cfg *hearsay.Config) {
	cfg.Seeds = nil
	if i > 0 {
		cfg.Seeds = []string{bubble.Addr(1).String()}
	}
}

func fewShards(int) shard.Options[string] {
	return shard.WithShards(shard.Options[string]{Merge: union}, 8)
}

func TestRestartedSeedDoesNotTakeTheMapForNew(t *testing.T) {
	for n := range uint64(8) {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t, hearsaytest.Options{
					Nodes: 3, Seed: testseed.Shift(n), Latency: time.Duration(1+10*n) * time.Millisecond, Config: firstIsSeed,
				}, fewShards)
				f.settle()
				f.fill(10, "old")
				if n%2 == 0 {
					f.Crash(0)
				} else if err := f.Stop(0); err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Duration(n/2) * 7 * time.Second)
				f.Start(0)
				if got, err := f.at(0).Update(t.Context(), "0", adding("new")); got != "old new" || err != nil {
					t.Fatalf("Update = %q, %v; want the old value and the new word", got, err)
				}
				for k := 1; k < 10; k++ {
					f.expect(0, fmt.Sprint(k), "old")
				}
				if f.lost() > 0 {
					t.Errorf("%d shards count as lost", f.lost())
				}
			})
		})
	}
}

func TestSeedThatRestartsWithAnotherNodeDoesNotTakeTheMapForNew(t *testing.T) {
	testsize.Medium(t)
	for n := range uint64(4) {
		synctest.Test(t, func(t *testing.T) {
			f := newFleet(t, hearsaytest.Options{Nodes: 5, Seed: testseed.Shift(n), Config: firstIsSeed}, fewShards)
			f.settle()
			f.fill(10, "old")
			if err := errors.Join(f.Stop(0), f.Stop(1)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(20 * time.Second)
			f.Start(0)
			f.Start(1)
			for k := range 10 {
				f.expect(k%2, fmt.Sprint(k), "old")
			}
		})
	}
}

func TestBootstrapEndsTheWaitForFormerPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, hearsaytest.Options{Nodes: 2, Disks: true, Config: firstIsSeed}, func(int) shard.Options[string] {
			return shard.WithShards(shard.Options[string]{Merge: union, InMemory: true}, 8)
		})
		f.settle()
		time.Sleep(time.Minute)
		f.Partition([]int{0})
		f.Crash(0)
		f.Start(0)
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		if err := f.at(0).WaitSettled(ctx); err != nil {
			t.Fatalf("WaitSettled waits for a member that is not running: %v", err)
		}
		_, _, err := f.at(0).Get(ctx, "k")
		wantError(t, err, shard.ErrUnavailable, false)
		if err := f.Node(0).Bootstrap(t.Context()); err != nil {
			t.Fatal(err)
		}
		f.expect(0, "k", "")
	})
}

func TestLoneNodeSaysWhatItWaitsFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const reason = "a running cluster that may have yet to find this node"
		var log strings.Builder
		f := newFleet(t, hearsaytest.Options{Nodes: 1, Config: func(_ int, cfg *hearsay.Config) {
			cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
		}}, fewShards)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, _, errGet := f.at(0).Get(ctx, "k")
		for _, err := range []error{errGet, f.at(0).WaitSettled(ctx)} {
			wantError(t, err, context.DeadlineExceeded, false)
			if !strings.Contains(err.Error(), reason) {
				t.Errorf("%q does not give the reason", err)
			}
		}
		f.expect(0, "k", "")
		f.Crash(0)
		if strings.Count(log.String(), reason) != 1 {
			t.Errorf("the log is:\n%s", &log)
		}
	})
}

func TestCallsSayWhyTheNodeIsNotReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, hearsaytest.Options{Nodes: 2, Config: firstIsSeed}, fewShards)
		f.settle()
		f.Crash(0)
		f.Crash(1)
		f.Start(1)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, _, errGet := f.at(1).Get(ctx, "k")
		for _, err := range []error{errGet, f.at(1).WaitSettled(ctx)} {
			wantError(t, err, context.DeadlineExceeded, false)
			if !strings.Contains(err.Error(), "no seed has answered") {
				t.Errorf("%q does not give the reason", err)
			}
		}
	})
}

// wantSettledAfter opens a map, and checks how long it takes to settle.
func wantSettledAfter(t *testing.T, node *hearsay.Node, want time.Duration) {
	t.Helper()
	began := time.Now()
	m, err := shard.Open(t.Context(), node, "m", fewShards(0))
	if err != nil {
		t.Fatal(err)
	}
	if err := m.WaitSettled(t.Context()); err != nil {
		t.Fatal(err)
	}
	if took := time.Since(began); (took - want).Abs() > time.Second {
		t.Errorf("the map has settled after %v, want %v", took, want)
	}
}

func TestNewMapWaitsNoLongerThanNecessary(t *testing.T) {
	ownSeed := func(_ int, cfg *hearsay.Config) { cfg.Seeds = []string{bubble.Addr(1).String()} }
	for name, c := range map[string]struct {
		cluster hearsaytest.Options
		then    func(t *testing.T, c *hearsaytest.Cluster)
		want    time.Duration
	}{
		"on a LAN": {want: 15 * time.Second},
		"on a WAN": {
			cluster: hearsaytest.Options{Config: func(_ int, cfg *hearsay.Config) { cfg.Timing = hearsay.WAN().Timing }},
			want:    30 * time.Second,
		},
		"as its own only seed":    {cluster: hearsaytest.Options{Config: ownSeed}, want: 15 * time.Second},
		"a while after the start": {then: func(*testing.T, *hearsaytest.Cluster) { time.Sleep(10 * time.Second) }, want: 5 * time.Second},
		"with a second node":      {then: func(_ *testing.T, c *hearsaytest.Cluster) { c.Add() }, want: 15 * time.Second},
		"when new seeds have waited": {cluster: hearsaytest.Options{Config: ownSeed}, want: 5 * time.Second, then: func(t *testing.T, c *hearsaytest.Cluster) {
			if _, err := shard.Open(t.Context(), c.Node(0), "m", fewShards(0)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(10 * time.Second)
			c.Add()
		}},
		"after Bootstrap": {then: func(t *testing.T, c *hearsaytest.Cluster) {
			if err := c.Node(0).Bootstrap(t.Context()); err != nil {
				t.Fatal(err)
			}
		}},
		"with the disk of an earlier run": {cluster: hearsaytest.Options{Disks: true}, then: func(t *testing.T, c *hearsaytest.Cluster) {
			time.Sleep(time.Minute)
			if err := c.Restart(0); err != nil {
				t.Fatal(err)
			}
		}},
		"as the last member": {cluster: hearsaytest.Options{Disks: true}, then: func(t *testing.T, c *hearsaytest.Cluster) {
			c.Add()
			time.Sleep(time.Minute)
			if err := errors.Join(c.Stop(1), c.Restart(0)); err != nil {
				t.Fatal(err)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := hearsaytest.New(t, c.cluster)
				cluster.Add()
				if c.then != nil {
					c.then(t, cluster)
				}
				wantSettledAfter(t, cluster.Node(slices.Max(cluster.Running())), c.want)
			})
		})
	}
}

func TestNewMapOnLoopbackStartsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		port, err := mem.NewNetwork(mem.Options{}).Listen(netip.MustParseAddrPort("127.0.0.1:7946"))
		if err != nil {
			t.Fatal(err)
		}
		node, err := hearsay.Start(t.Context(), hearsay.Config{Name: "a", Ring: seal.DevRing("test"), Transport: port, Logger: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		defer node.Close()
		wantSettledAfter(t, node, 0)
	})
}
