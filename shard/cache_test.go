package shard_test

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/shard"
)

// lruHits returns how many reads an exact LRU cache of some size answers.
func lruHits(reads []string, size int) (hits int) {
	order, cached := list.New(), map[string]*list.Element{}
	for _, key := range reads {
		if e := cached[key]; e != nil {
			order.MoveToFront(e)
			hits++
			continue
		}
		if cached[key] = order.PushFront(key); order.Len() > size {
			delete(cached, order.Remove(order.Back()).(string))
		}
	}
	return hits
}

func TestCacheHitsAsOftenAsAnLRU(t *testing.T) {
	testsize.Medium(t)
	for _, nodes := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			const room, size = 1 << 20, 1000
			var loads atomic.Int64
			f := newFleet(t, hearsaytest.Options{Nodes: nodes}, func(int) shard.Options[string] {
				return shard.Options[string]{Cache: true, MaxBytes: room, Load: func(context.Context, string) (string, bool, error) {
					loads.Add(1)
					return strings.Repeat("v", size), true, nil
				}}
			})
			f.settle()
			zipf := rand.NewZipf(rand.New(rand.NewPCG(testseed.Shift(uint64(1)), 0)), 1.01, 1, 50_000)
			reads := make([]string, 20_000)
			for i := range reads {
				reads[i] = fmt.Sprint(zipf.Uint64())
			}
			for i := 0; i < len(reads); i += 50 {
				if _, err := f.at(i%nodes).GetAll(t.Context(), reads[i:i+50]); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(time.Second)
			hits, want, stats := len(reads)-int(loads.Load()), lruHits(reads, room/size), f.at(0).Stats()
			t.Logf("%d hits, and %d for an LRU; %+v", hits, want, stats)
			if hits < want-len(reads)/50 || stats.Bytes > room*21/20 || stats.Evictions == 0 {
				t.Errorf("%d of %d reads are hits, and %d with an LRU; the member has %+v", hits, len(reads), want, stats)
			}
		})
	}
}

func TestMapEvictsOnlyWhileAllMembersAreCaches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, hearsaytest.Options{Nodes: 3}, func(i int) shard.Options[string] {
			return shard.WithShards(shard.Options[string]{Merge: union, Cache: i > 0, MaxBytes: 20_000}, 8)
		})
		f.settle()
		value, keys := strings.Repeat("v", 1000), 0
		for ; keys < 100 && f.at(1).Put(t.Context(), fmt.Sprint(keys), value) == nil; keys++ {
		}
		wantError(t, f.at(1).Put(t.Context(), "more", value), shard.ErrFull, false)
		f.expectFilled(keys, value)
		f.stop(0)
		f.fill(100, value)
		f.stopAll()
		if len(f.closeErrs) > 0 {
			t.Error(f.closeErrs)
		}
	})
}

func TestCacheLosesNoInvalidationInAPartition(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{Cache: true, Copies: 1}, func(t *testing.T, f *fleet) {
		f.put(0, "k", "stale")
		owner := f.homes("k")[0]
		other := f.others(owner)[0]
		f.Partition([]int{owner})
		f.expect(other, "k", "")
		f.remove(other, "k")
		f.Heal()
		f.settle()
		f.expect(other, "k", "")
	})
}

func TestKeyIsLoadedOnceWhereverLoadIs(t *testing.T) {
	for _, where := range []string{"owner", "caller"} {
		t.Run(where, func(t *testing.T) {
			var loads, source atomic.Int64
			opts := shard.Options[string]{Cache: true}
			withLoad := opts
			withLoad.Load = func(context.Context, string) (string, bool, error) {
				loads.Add(1)
				value := source.Load()
				if time.Sleep(time.Second); value == 0 {
					return "", false, errors.New("the source is down")
				}
				return fmt.Sprint(value), true, nil
			}
			if where == "owner" {
				opts = withLoad
			}
			withFleet(t, 3, opts, func(t *testing.T, f *fleet) {
				callers := []*shard.Map[string]{f.connect(withLoad), f.connect(withLoad)}
				get := func(i int, key, want string) {
					if got, _, err := callers[i%2].Get(t.Context(), key); got != want || (err == nil) != (want != "") {
						t.Errorf("Get of %s = %q, %v; want %q", key, got, err, want)
					}
				}
				get(0, "k", "")
				source.Store(1)
				impatient, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
				defer cancel()
				_, _, err := callers[0].Get(impatient, "k")
				wantError(t, err, context.DeadlineExceeded, false)
				together([]int{0, 1, 2, 3}, func(i int) { get(i, "k", "1") })
				if get(0, "k", "1"); loads.Load() != 2 {
					t.Errorf("%d loads, want one that fails and one that does not", loads.Load())
				}

				go get(0, "raced", "1")
				time.Sleep(100 * time.Millisecond)
				source.Store(2)
				f.remove(1, "raced")
				get(1, "raced", "2")
				get(0, "raced", "2")
			})
		})
	}
}

func TestAnotherCallerLoadsIfTheFirstIsGone(t *testing.T) {
	withFleet(t, 2, shard.Options[string]{Cache: true}, func(t *testing.T, f *fleet) {
		first := f.connect(shard.Options[string]{Load: func(ctx context.Context, _ string) (string, bool, error) {
			<-ctx.Done()
			return "", false, ctx.Err()
		}})
		go func() { _, _, _ = first.Get(t.Context(), "k") }()
		time.Sleep(time.Second)
		_ = first.Close(t.Context())
		second := f.connect(shard.Options[string]{Load: func(context.Context, string) (string, bool, error) { return "v", true, nil }})
		if took := elapsed(func() { _, _, _ = second.Get(t.Context(), "k") }); took > 6*time.Second {
			t.Errorf("the read has taken %v", took)
		}
		f.expect(1, "k", "v")
	})
}

func TestCacheKeepsKeysThatAreReadOften(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, hearsaytest.Options{Nodes: 3}, func(int) shard.Options[string] { return shard.Options[string]{Cache: true, MaxBytes: 1 << 20} })
		f.settle()
		value, each := strings.Repeat("v", 1000), make([]int, 30)
		for k := range each {
			each[k] = k
		}
		f.fill(len(each), value)
		for round := range 150 {
			together(each, func(k int) {
				if _, found, _ := f.at(k%3).Get(t.Context(), fmt.Sprint(k)); !found {
					t.Errorf("key %d is missing in round %d, with %+v", k, round, f.at(0).Stats())
				}
				f.put(k%3, fmt.Sprint(round, "/", k), value)
			})
			if t.Failed() {
				return
			}
		}
	})
}

func TestLoadThatHangsIsGivenUp(t *testing.T) {
	var loads atomic.Int64
	opts := shard.Options[string]{Cache: true, Load: func(context.Context, string) (string, bool, error) {
		if loads.Add(1) == 1 {
			time.Sleep(5 * time.Minute)
		}
		return "v", true, nil
	}}
	withFleet(t, 1, opts, func(t *testing.T, f *fleet) {
		_, _, err := f.at(0).Get(t.Context(), "k")
		wantError(t, err, shard.ErrUnavailable, false)
		if took := elapsed(func() { f.expect(0, "k", "v") }); took > 5*time.Second {
			t.Errorf("the next read has taken %v", took)
		}
		time.Sleep(5 * time.Minute)
	})
}

func TestJoiningMemberOfACacheServesNoValueWhoseDeletionItMissed(t *testing.T) {
	withFleet(t, 1, shard.Options[string]{Cache: true, Copies: 1}, func(t *testing.T, f *fleet) {
		const keys = 20
		f.fill(keys, "old")
		f.SetLatency(20 * time.Millisecond)
		f.Add()
		for f.at(1) == nil || f.at(1).Stats().Keys == 0 {
			time.Sleep(time.Millisecond)
		}
		f.Partition([]int{0})
		for k := range keys {
			f.remove(0, fmt.Sprint(k))
		}
		f.Crash(0)
		f.Heal()
		f.settle()
		for k := range keys {
			f.expect(1, fmt.Sprint(k), "")
		}
	})
}

func TestFullCacheKeepsItsNewestKeys(t *testing.T) {
	for _, c := range []struct {
		name        string
		nodes, room int // the room is in keys
		lag, reads  int // each key is read so many times, so many writes after its own
	}{
		{"read at once", 1, 500, 0, 1},
		{"read later", 1, 500, 50, 1},
		{"read later and often", 1, 500, 5, 3},
		{"room for 16 keys", 3, 16, 0, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			const size = 4000
			withFleet(t, c.nodes, shard.Options[string]{Cache: true, MaxBytes: int64(c.room) * size}, func(t *testing.T, f *fleet) {
				value, misses := strings.Repeat("v", size), 0
				for k := range 3 * c.room {
					f.put(0, fmt.Sprint(k), value)
					if k >= c.lag {
						misses += countMisses(t, f.at(0), slices.Repeat([]int{k - c.lag}, c.reads))
					}
				}
				if misses > 0 {
					t.Errorf("%d reads of %d new keys miss", misses, 3*c.room)
				}
			})
		})
	}
}

func TestKeysThatWereUsedAgainOutlastAScan(t *testing.T) {
	const room, size, hot = 500, 4000, 50
	value := strings.Repeat("v", size)
	withFleet(t, 1, shard.Options[string]{Cache: true, MaxBytes: room * size}, func(t *testing.T, f *fleet) {
		f.fill(hot, value)
		countMisses(t, f.at(0), slices.Repeat(numbers(hot), 2))
		for k := range 2 * room {
			f.put(0, fmt.Sprint(hot+k), value)
			countMisses(t, f.at(0), []int{hot + k})
		}
		if misses := countMisses(t, f.at(0), numbers(hot)); misses > hot/10 { // an LRU keeps none
			t.Errorf("the scan has evicted %d of %d keys", misses, hot)
		}
	})
}

// countMisses reads some keys, and returns how many of the reads find nothing.
func countMisses(t *testing.T, m *shard.Map[string], keys []int) (misses int) {
	t.Helper()
	for _, k := range keys {
		_, found, err := m.Get(t.Context(), fmt.Sprint(k))
		if err != nil {
			t.Fatal(err)
		}
		if !found {
			misses++
		}
	}
	return misses
}
