package shard_test

import (
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/shard"
)

// The tests in this file combine a bad disk with a change of members.

func TestFollowersNameThoseWhoGoOnWithAnOwnerWhoseDiskIsFull(t *testing.T) {
	testsize.Medium(t)
	withDisks(t, 5, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.put(0, "k", "old")
		synctest.Sleep(time.Second)
		homes := f.homes("k")
		owner, rest := homes[0], f.others(homes...)
		f.disk(owner).fill()
		f.stop(homes[1:]...)
		synctest.Sleep(5 * time.Second)
		f.remove(rest[0], "k")
		_ = f.Stop(owner) // it reports its disk
		f.stop(rest...)
		f.disk(owner).mend()
		f.start(homes...)
		synctest.Sleep(loneStart)
		f.expectUnavailable(owner, "k")
		f.start(rest...)
		f.settle()
		f.expect(owner, "k", "")
	})
}

func TestWritesFailUntilTheFirstMembersDiskKnowsOfOthers(t *testing.T) {
	for newcomers := 1; newcomers <= 2; newcomers++ {
		withDisks(t, 1, shard.Options[string]{}, func(t *testing.T, f *fleet) {
			f.put(0, "idle", "v")
			f.disk(0).fill()
			for range newcomers {
				f.Add()
			}
			synctest.Sleep(5 * time.Second)
			f.settle()
			wantError(t, f.at(1).Put(t.Context(), "k", "v"), hearsay.ErrDiskDegraded, true)
			f.expect(1, "idle", "v")
			f.disk(0).mend()
			synctest.Sleep(2 * time.Second)
			f.put(1, "k", "w")
		})
	}
}

func TestNewMemberWithAFullDiskStopsNoWrites(t *testing.T) {
	withDisks(t, 1, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.disk(1).fill()
		f.Add()
		synctest.Sleep(5 * time.Second)
		f.settle()
		f.fill(20, "v")
	})
}

func TestRestartBesideAFullDiskStopsNoWrites(t *testing.T) {
	withDisks(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.put(0, "k", "old")
		f.disk(1).fill()
		f.put(0, "k", "older")
		synctest.Sleep(time.Second)
		f.stop(0)
		f.put(2, "k", "new")
		f.cutPower(1, 2)
		f.start(0, 1)
		synctest.Sleep(loneStart)
		f.expectUnavailable(0, "k", 2)
	})
}

func TestStartOnASlowDiskRewritesOnlyTheDifferences(t *testing.T) {
	withDisks(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		const keys, size = 100, 10_000
		f.fill(keys, strings.Repeat("v", size))
		synctest.Sleep(time.Second)
		f.stop(0)
		f.put(1, "new", "v")
		before := f.disk(0).bytesWritten()
		f.SetLatency(100*time.Millisecond, 0) // so that the disk counts as slow before the differences arrive
		f.start(0)
		f.disk(0).hang()
		synctest.Sleep(10 * time.Second)
		f.disk(0).mend()
		synctest.Sleep(10 * time.Second)
		f.settle()
		if more := f.disk(0).bytesWritten() - before; more > keys*size/10 {
			t.Errorf("a start has written %d bytes, for %d bytes of values", more, keys*size)
		}
	})
}

func TestStoppingMemberWaitsForOneWhoseDiskWasRecovering(t *testing.T) {
	withDisks(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.put(0, "k", "old")
		f.disk(1).fill()
		f.disk(2).fill()
		wantError(t, f.at(0).Put(t.Context(), "other", "v"), hearsay.ErrDiskDegraded, true)
		f.disk(2).mend()
		synctest.Sleep(2 * time.Second) // n2 counts as slow for some seconds
		f.stop(0)
		f.put(2, "k", "new")
		f.cutPower(1, 2)
		f.start(0, 1)
		synctest.Sleep(loneStart)
		f.expectUnavailable(0, "k", 2)
	})
}

// threeWithOneInMemory returns a settled map of three members, which have disks unless one of them has the given number.
func threeWithOneInMemory(t *testing.T, inMemory int) *fleet {
	f := newFleet(t, hearsaytest.Options{Nodes: 3, Disks: true}, func(i int) shard.Options[string] {
		return shard.WithShards(shard.Options[string]{Merge: union, InMemory: i == inMemory}, 8)
	})
	f.settle()
	return f
}

// n1 carries the map from n0 to n2, and cannot save that it has.
func TestStoppingMemberWaitsForAllIfNoWorkingDiskGoesOn(t *testing.T) {
	for name, inMemory := range map[string]int{"a full disk": -1, "no disk": 1} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := threeWithOneInMemory(t, inMemory)
				f.put(0, "k", "oldest")
				f.disk(1).fill()
				f.put(0, "k", "old")
				synctest.Sleep(2 * time.Second)
				f.stop(2)
				synctest.Sleep(2 * time.Second)
				f.stop(0)
				f.start(2)
				synctest.Sleep(30 * time.Second)
				f.put(2, "k", "new")
				f.cutPower(1, 2)
				f.start(0, 1)
				synctest.Sleep(loneStart)
				f.expectUnavailable(0, "k", 2)
				f.start(2)
				f.settle()
				f.expect(0, "k", "new")
			})
		})
	}
}

func TestDamageToTheLastDiskThatStoppedCountsAsALoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := threeWithOneInMemory(t, 2)
		f.put(0, "k", "old")
		f.stop(1)
		synctest.Sleep(10 * time.Second)
		f.put(0, "k", "only on one disk")
		f.stop(0)
		_ = f.Stop(2) // it has the last running copy
		f.disk(0).flip("only on one disk", rand.New(rand.NewPCG(1, 2)))
		f.start(0, 1, 2)
		synctest.Sleep(loneStart)
		if f.expect(0, "k", "old"); f.lost() == 0 {
			t.Error("no shard counts as lost")
		}
	})
}
