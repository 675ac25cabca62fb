package shard_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/shard"
)

const (
	// beyondHold is longer than a node holds the members behind a partition.
	beyondHold = 12 * time.Minute
	splitKeys  = 40
)

// withSplitFleet runs a test on five members with two copies of each key, long after nodes 0 and 1 were cut off.
func withSplitFleet(t *testing.T, cluster hearsaytest.Options, test func(f *fleet)) {
	synctest.Test(t, func(t *testing.T) {
		cluster.Nodes, cluster.Seed = 5, testseed.Shift(cluster.Seed)
		f := newFleet(t, cluster, func(int) shard.Options[string] {
			return shard.WithShards(shard.Options[string]{Merge: union, Copies: 2}, 32)
		})
		f.settle()
		f.fill(splitKeys, "v")
		time.Sleep(time.Second)
		f.Partition([]int{0, 1})
		time.Sleep(beyondHold)
		test(f)
	})
}

// readSplit checks that a node denies none of the keys of withSplitFleet, and returns the error for one that is unavailable.
func (f *fleet) readSplit(i int) (unavailable error) {
	f.t.Helper()
	for k := range splitKeys {
		_, found, err := f.at(i).Get(f.t.Context(), fmt.Sprint(k))
		if err != nil {
			wantError(f.t, err, shard.ErrUnavailable, false)
			unavailable = err
		} else if !found {
			f.t.Fatalf("n%d denies key %d; its node has %+v", i, k, f.Node(i).Freshness())
		}
	}
	return unavailable
}

func TestSmallerSideDeniesNoKeyUntilThePartitionHasHealed(t *testing.T) {
	testsize.Medium(t)
	withSplitFleet(t, hearsaytest.Options{}, func(f *fleet) {
		if f.readSplit(0) == nil {
			f.t.Fatal("the smaller side has all keys")
		}
		lost := f.at(0).Stats().Lost + f.at(1).Stats().Lost
		f.Heal()
		f.settle()
		if lost = max(lost, f.at(0).Stats().Lost+f.at(1).Stats().Lost); lost > 0 {
			f.t.Errorf("the smaller side has given up %d shards", lost)
		}
		f.expectFilled(splitKeys, "v")
	})
}

// With the first member that returns, the side is no longer the smaller one.
func TestSmallerSideWaitsForTheRestWhenOneMemberReturns(t *testing.T) {
	testsize.Medium(t)
	withSplitFleet(t, hearsaytest.Options{}, func(f *fleet) {
		f.Partition([]int{0, 1}, []int{2})
		time.Sleep(beyondHold) // so that node 2 no longer holds the others either
		f.Partition([]int{3, 4})
		f.Await("a member to return", func() bool { return f.Node(0).Stats().Alive == 3 })
		time.Sleep(30 * time.Second)
		if lost := f.at(0).Stats().Lost + f.at(1).Stats().Lost; lost > 0 {
			f.t.Errorf("%d shards were given up", lost)
		}
		_ = f.readSplit(0)
		time.Sleep(2 * time.Minute) // the rest stay away, and must not block their shards for days
		f.wantLoss()
	})
}

func TestMemberThatRestartsOnTheSmallerSideDeniesNoKey(t *testing.T) {
	testsize.Medium(t)
	for _, disks := range []bool{false, true} {
		t.Run(fmt.Sprint("disks=", disks), func(t *testing.T) {
			withSplitFleet(t, hearsaytest.Options{Disks: disks}, func(f *fleet) {
				for i := range 2 {
					f.Crash(i)
					f.start(i)
					time.Sleep(3 * time.Minute)
					_ = f.readSplit(i)
				}
			})
		})
	}
}

func TestRetiringTheOtherSideGivesItsKeysUp(t *testing.T) {
	testsize.Medium(t)
	withSplitFleet(t, hearsaytest.Options{}, func(f *fleet) {
		if err := f.readSplit(0); err == nil || !strings.Contains(err.Error(), "Node.Retire") {
			f.t.Fatalf("%v does not name the way out", err)
		}
		for i := 2; i < 5; i++ {
			f.Crash(i)
			if err := f.Node(0).Retire(f.t.Context(), fmt.Sprint("n", i)); err != nil {
				f.t.Fatal(err)
			}
		}
		time.Sleep(10 * time.Second)
		f.wantLoss()
	})
}

// wantLoss checks that the members have given up the shards that they lack.
func (f *fleet) wantLoss() {
	f.t.Helper()
	var lost uint64
	for _, i := range f.Running() {
		stats := f.at(i).Stats()
		if stats.Unavailable > 0 {
			f.t.Errorf("n%d has %+v", i, stats)
		}
		lost += stats.Lost
	}
	if lost == 0 {
		f.t.Error("no loss is counted")
	}
}

func TestCrashOfMostProcessesIsNoPartition(t *testing.T) {
	testsize.Medium(t)
	withFleet(t, 7, shard.Options[string]{Copies: 2}, func(t *testing.T, f *fleet) {
		f.put(0, "k", "v")
		for _, i := range append(f.homes("k"), f.others(f.homes("k")...)[:3]...) {
			f.Crash(i)
		}
		time.Sleep(time.Minute)
		f.wantLoss()
	})
}

func TestSurvivorOfAPairServesItsMapsAndNewOnes(t *testing.T) {
	withFleet(t, 2, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.fill(20, "v")
		f.Partition([]int{1})
		f.expectFilled(20, "v")
		f.expect(0, "other", "")
		time.Sleep(beyondHold)
		m, err := shard.Open(t.Context(), f.Node(0), "new", fewShards(0))
		if err != nil {
			t.Fatal(err)
		}
		if _, _, err := m.Get(t.Context(), "k"); err != nil {
			t.Errorf("a map that the peer has never had: %v", err)
		}
	})
}

func TestNodeThatRestartsAloneWaitsForItsFormerPeers(t *testing.T) {
	for _, end := range []string{"heal", "retire"} {
		t.Run(end, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t, hearsaytest.Options{Nodes: 3, Disks: true, Config: firstIsSeed}, fewShards)
				f.settle()
				f.put(0, "k", "v")
				time.Sleep(time.Minute)
				f.Crash(0)
				f.Partition([]int{0})
				f.start(0)
				if err := f.at(0).WaitSettled(t.Context()); err != nil {
					t.Fatal(err)
				}
				_, _, err := f.at(0).Get(t.Context(), "k")
				wantError(t, err, shard.ErrUnavailable, false)
				if !strings.Contains(err.Error(), "Node.Retire") {
					t.Errorf("%v does not name the way out", err)
				}
				if end == "heal" {
					f.Heal()
					f.settle()
					f.expect(0, "k", "v")
					return
				}
				if err := errors.Join(f.Node(0).Retire(t.Context(), "n1"), f.Node(0).Retire(t.Context(), "n2")); err != nil {
					t.Fatal(err)
				}
				f.expect(0, "k", "v")
				f.wantLoss() // the others may have had later writes
			})
		})
	}
}
