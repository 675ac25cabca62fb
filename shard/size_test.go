package shard_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/shard"
)

func TestWriteOfAFollowerTakesOneRoundTrip(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		time.Sleep(2 * time.Second)
		for i := range 3 {
			put := elapsed(func() { f.put(i, "k", "v") })
			update := elapsed(func() { _, _ = f.at(i).Update(t.Context(), "k", adding("w")) })
			if put != 2*time.Millisecond || update != 2*time.Millisecond {
				t.Errorf("at n%d, Put takes %v and Update %v", i, put, update)
			}
		}
	})
}

func TestWriteOfAFollowerWaitsForItsOwnCopy(t *testing.T) {
	withFleet(t, 2, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		owner := f.homes("k")[0]
		large := strings.Repeat("v", shard.ValueMax)
		together([]int{0, 1, 2, 3, 4, 5, 6, 7}, func(k int) { // the answers leave before the changes do
			key := f.keyAt(owner) + strings.Repeat(" ", k)
			if f.put(1-owner, key, large); !slices.Contains(f.homes(key), owner) || f.at(1-owner).Stats().Keys == 0 {
				t.Error("the write has returned before the caller had it")
			}
		})
		f.Crash(owner)
		if keys := f.at(1 - owner).Stats().Keys; keys != 8 {
			t.Errorf("the caller has %d of its 8 keys", keys)
		}
	})
}

func TestFollowerInTheOwnersZoneDoesNotCountAsTheSecondCopy(t *testing.T) {
	cluster := hearsaytest.Options{Nodes: 3, Config: func(i int, cfg *hearsay.Config) { cfg.Zone = fmt.Sprint(i / 2) }}
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, cluster, func(int) shard.Options[string] { return shard.WithShards(shard.Options[string]{Merge: union}, 32) })
		f.settle()
		f.SetZoneLatency(50*time.Millisecond, "0", "1")
		if f.put(1, f.keyAt(0), "v"); f.at(2).Stats().Keys != 1 {
			t.Error("the other zone lacks an acknowledged write")
		}
	})
}

func TestJoiningMemberDelaysNoCall(t *testing.T) {
	withFleet(t, 1, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.fill(40, strings.Repeat("v", 200_000))
		f.SetLatency(50 * time.Millisecond)
		joiner := f.Add()
		for f.at(joiner).Stats().Keys < 40 {
			if took := elapsed(func() { f.put(0, "0", "v") }); took > 0 {
				t.Fatalf("a write has waited %v", took)
			}
			time.Sleep(10 * time.Millisecond)
		}
	})
}

func TestSettledMapHasAllCopiesOfEarlierWrites(t *testing.T) {
	cluster := hearsaytest.Options{Nodes: 3, Config: func(_ int, cfg *hearsay.Config) { cfg.Timing = hearsay.WAN().Timing }}
	withCluster(t, cluster, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		homes := f.homes("k")
		f.SetLatency(400*time.Millisecond, homes[2])
		value := strings.Repeat("v", 200_000)
		for k := 0; f.at(homes[0]).Stats().Keys < 60; k++ {
			if key := fmt.Sprint(k); f.homes(key)[0] == homes[0] {
				f.put(homes[0], key, value)
			}
		}
		f.stop(homes[1])
		if f.settle(); f.at(homes[2]).Stats().Keys != 60 {
			t.Errorf("the map has settled with %d of 60 keys at the last copy", f.at(homes[2]).Stats().Keys)
		}
	})
}

func TestDeletionFailsWhileTheOwnerLacksWhatTheCallerHasSeen(t *testing.T) {
	testsize.Medium(t)
	withFleet(t, 5, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		homes := f.homes("k")
		caller := f.others(homes...)[0]
		f.SetLatency(100*time.Millisecond, homes[2])
		f.put(caller, "k", "v")
		f.Partition(homes[:2])
		wantError := func(err error) {
			if !errors.Is(err, shard.ErrUnavailable) {
				t.Fatalf("Delete = %v, want it to fail", err)
			}
		}
		wantError(f.at(caller).Delete(t.Context(), "k"))
		f.Heal()
		f.settle()
		f.remove(caller, "k")
		f.expect(caller, "k", "")

		f.put(caller, "k", "v")
		f.Partition(homes[:2])
		wantError(f.at(caller).Delete(t.Context(), "k"))
		time.Sleep(beyondHold)
		f.remove(caller, "k")
	})
}

func TestReplacementSettlesWhileKeysAreUnavailable(t *testing.T) {
	withFleet(t, 5, shard.Options[string]{Copies: 2}, func(t *testing.T, f *fleet) {
		f.put(0, "k", "v")
		f.Partition(f.homes("k"))
		time.Sleep(30 * time.Second)
		fresh := f.Add()
		if took := elapsed(func() { _ = f.at(fresh).WaitSettled(t.Context()) }); took > time.Minute {
			t.Errorf("the new member has settled after %v", took)
		}
		f.expectUnavailable(fresh, "k")
	})
}

func TestFullMemberIsNamedAndSendsLittle(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{MaxBytes: 100_000}, func(t *testing.T, f *fleet) {
		value, keys := strings.Repeat("v", 500), 0
		var err error
		for ; err == nil; keys++ {
			err = f.at(0).Put(t.Context(), fmt.Sprint(keys), value)
		}
		if wantError(t, err, shard.ErrFull, false); !strings.Contains(err.Error(), `"n`) {
			t.Errorf("%v names no member", err)
		}
		time.Sleep(time.Second)
		before := f.Node(0).Stats().Messages.DirectSent
		for range 100 { // the member hovers around its limit
			f.remove(0, "0")
			_ = f.at(0).Put(t.Context(), "0", value)
			time.Sleep(10 * time.Millisecond)
		}
		if sent := f.Node(0).Stats().Messages.DirectSent - before; sent > 12 {
			t.Errorf("the member has sent %d messages beside its calls", sent)
		}
	})
}

func TestOldResultsFreeTheirMemoryWhileAMemberIsAbsent(t *testing.T) {
	testsize.Medium(t)
	withDisks(t, 2, shard.Options[string]{MaxBytes: 100_000}, func(t *testing.T, f *fleet) {
		f.put(0, "k", strings.Repeat("v", 30_000))
		for range 3 { // each run of a program leaves its last result behind
			f.stop(1)
			f.Start(1)
			f.settle()
			if _, err := f.adder(1).Call(t.Context(), "k", "w"); err != nil {
				t.Fatal(err)
			}
		}
		f.stop(1)
		wantError(t, f.at(0).Put(t.Context(), "new", "v"), shard.ErrFull, false)
		time.Sleep(11 * time.Minute) // beyond the life of deduplication records
		f.put(0, "new", "v")
	})
}

func TestShardsInOneZoneAreCounted(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, hearsaytest.Options{Nodes: 6, Config: func(i int, cfg *hearsay.Config) { cfg.Zone = fmt.Sprint(min(i, 1)) }},
			func(int) shard.Options[string] {
				return shard.WithShards(shard.Options[string]{Merge: union, Copies: 2}, 48)
			})
		f.settle()
		if n := f.total(func(s hearsay.ShardStats) uint64 { return uint64(s.InOneZone) }); n != 48-30 { // the mean share is 16
			t.Errorf("%d shards are in one zone", n)
		}
	})
}

func TestShutdownOwesNoInternalReply(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.CutOneWay(0, 2) // the replies of n0 do not arrive
		f.CutOneWay(0, 1)
		var stopping sync.WaitGroup
		stopping.Go(func() { _ = f.Stop(2) })
		time.Sleep(10 * time.Millisecond)
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		_ = f.at(0).Close(ctx) // it cannot reach the others
		if err := f.Node(0).Shutdown(t.Context()); errors.Is(err, hearsay.ErrUndelivered) && strings.Contains(err.Error(), "replies") {
			t.Error(err)
		}
		f.Heal()
		stopping.Wait()
	})
}

func TestCountedMemoryIsWithinATenthOfWhatIsInUse(t *testing.T) {
	testsize.Large(t)
	for _, c := range []struct {
		keys, size int
		ttl        time.Duration
	}{{100_000, 8, 0}, {60_000, 100, time.Hour}, {5_000, 4100, 0}, {500, 33_000, 0}} {
		synctest.Test(t, func(t *testing.T) {
			f := newFleet(t, hearsaytest.Options{Nodes: 1}, func(int) shard.Options[string] { return shard.Options[string]{Merge: union, TTL: c.ttl} })
			f.settle()
			f.fill(2000, "") // so that all shards have their client sessions
			before := memoryInUse() - float64(f.at(0).Stats().Bytes)
			f.fill(c.keys, strings.Repeat("v", c.size))
			if ratio := (memoryInUse() - before) / float64(f.at(0).Stats().Bytes); ratio < 0.9 || ratio > 1.1 {
				t.Errorf("%+v: the memory is %.2f times what is counted", c, ratio)
			}
		})
	}
}
