package shard_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/shard"
)

// source is what a cache loads from. It has one value for all keys, or none if that is empty.
type source struct {
	delay            time.Duration
	value            atomic.Value
	queries, running atomic.Int64
}

const brokenSource = "broken"

func newSource(value string, delay time.Duration) *source {
	s := &source{delay: delay}
	s.value.Store(value)
	return s
}

func (s *source) load(ctx context.Context, _ string) (string, bool, error) {
	s.queries.Add(1)
	s.running.Add(1)
	defer s.running.Add(-1)
	value, _ := s.value.Load().(string)
	select {
	case <-ctx.Done():
		return "", false, ctx.Err()
	case <-time.After(s.delay):
	}
	if value == brokenSource {
		return "", false, errors.New("the source is down")
	}
	return value, value != "", nil
}

func (s *source) cache(copies int) shard.Options[string] {
	return shard.Options[string]{Cache: true, Copies: copies, Load: s.load}
}

func (f *fleet) bypasses() uint64 {
	return f.total(func(s hearsay.ShardStats) uint64 { return s.Bypasses })
}

func getWithin(limit time.Duration, m *shard.Map[string], key string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	value, _, err := m.Get(ctx, key)
	return value, err
}

func numbers(n int) (all []int) {
	for i := range n {
		all = append(all, i)
	}
	return all
}

func TestCacheReturnsWhatItCannotStore(t *testing.T) {
	for _, c := range []struct {
		size       int
		ownerLoads bool
		queries    int64 // for five reads
	}{{300 << 10, true, 5}, {300 << 10, false, 5}, {2 << 20, true, 6}, {2 << 20, false, 5}} {
		page := strings.Repeat("v", c.size)
		db := newSource(page, 0)
		opts := db.cache(1)
		if !c.ownerLoads {
			opts.Load = nil
		}
		withFleet(t, 2, opts, func(t *testing.T, f *fleet) {
			m, key := f.connect(db.cache(1)), f.keyAt(1)
			for range 4 {
				if got, err := getWithin(time.Second, m, key); got != page {
					t.Fatalf("%+v: got %d bytes and %v", c, len(got), err)
				}
			}
			if all, err := m.GetAll(t.Context(), []string{key}); all[key] != page || db.queries.Load() != c.queries || f.copies() != 0 {
				t.Errorf("%+v: GetAll returns %d bytes and %v after %d queries", c, len(all[key]), err, db.queries.Load())
			}
			_, err := m.Update(t.Context(), key, adding("w"))
			wantError(t, err, shard.ErrTooLarge, false)

			db.value.Store("small")
			if got, err := getWithin(time.Second, m, strings.Repeat("k", shard.KeyMax+1)); got != "small" {
				t.Errorf("a long key gives %q and %v", got, err)
			}
			if got, err := getWithin(time.Second, m, key); got != "small" || f.copies() != 1 {
				t.Errorf("a value that has shrunk gives %q and %v, and has %d copies", got, err, f.copies())
			}
		})
	}
}

func TestReadsBypassACacheThatCannotAnswer(t *testing.T) {
	faults := map[string]func(*fleet){
		"crash":     func(f *fleet) { together([]int{1, 2}, f.Crash) },
		"partition": func(f *fleet) { f.Partition([]int{0}) },
	}
	for name, fault := range faults {
		for _, copies := range []int{1, 3} {
			t.Run(fmt.Sprint(name, copies), func(t *testing.T) {
				db := newSource("v", time.Millisecond)
				withFleet(t, 3, db.cache(copies), func(t *testing.T, f *fleet) {
					fault(f)
					began := time.Now()
					for time.Since(began) < 90*time.Second {
						together(numbers(20), func(k int) {
							if got, err := getWithin(1300*time.Millisecond, f.at(0), fmt.Sprint(k)); got != "v" {
								t.Errorf("after %v: got %q and %v", time.Since(began), got, err)
							}
						})
						if t.Failed() {
							return
						}
						time.Sleep(500 * time.Millisecond)
					}
					if f.bypasses() == 0 {
						t.Error("no load is counted as a bypass")
					}
					f.Heal()
					f.settle()
					f.expectFilled(20, "v")
					before := db.queries.Load()
					if f.expectFilled(20, "v"); db.queries.Load() != before {
						t.Error("the cache is still bypassed")
					}
				})
			})
		}
	}
}

func TestImpatientReadsFindOutThatTheOwnerIsSilent(t *testing.T) {
	db := newSource("v", 0)
	withFleet(t, 3, db.cache(1), func(t *testing.T, f *fleet) {
		key, others := f.keyAt(1), []string{f.keyAt(0), f.keyAt(1), f.keyAt(2)}
		f.Partition([]int{0})
		_, err := getWithin(100*time.Millisecond, f.at(0), key)
		wantError(t, err, context.DeadlineExceeded, false)
		time.Sleep(time.Second)
		if took := elapsed(func() { f.expect(0, key, "v") }); took > 0 {
			t.Errorf("the read has taken %v", took)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 1300*time.Millisecond)
		defer cancel()
		if all, err := f.at(0).GetAll(ctx, others); len(all) != len(others) {
			t.Errorf("GetAll returns %v and %v", all, err)
		}
	})
}

func TestCallersShareTheNextLoadThatBypassesTheCache(t *testing.T) {
	db := newSource("old", 200*time.Millisecond)
	withFleet(t, 1, db.cache(1), func(t *testing.T, f *fleet) {
		key := strings.Repeat("k", shard.KeyMax+1)
		together(numbers(10), func(i int) {
			want := "old"
			if i > 0 {
				time.Sleep(100 * time.Millisecond)
				want = "new"
				db.value.Store(want)
			}
			if got, err := getWithin(time.Second, f.at(0), key); got != want {
				t.Errorf("caller %d gets %q and %v", i, got, err)
			}
		})
		if s := f.at(0).Stats(); s.Loads != 2 || s.Bypasses != 2 {
			t.Errorf("%d loads and %d bypasses, want 2 of each", s.Loads, s.Bypasses)
		}
		_, err := getWithin(time.Millisecond, f.at(0), key)
		wantError(t, err, context.DeadlineExceeded, false)
		if synctest.Wait(); db.running.Load() != 0 {
			t.Error("a load goes on although its result is of no use")
		}
	})
}

func TestSlowSourceIsNoReasonToBypassTheCache(t *testing.T) {
	db := newSource("v", 20*time.Second)
	withCluster(t, hearsaytest.Options{Nodes: 3, Latency: 150 * time.Millisecond}, db.cache(3), func(t *testing.T, f *fleet) {
		together(numbers(3), func(i int) { f.expect(i, "k", "v") })
		if db.queries.Load() != 1 {
			t.Errorf("%d queries, of which %d have bypassed the cache", db.queries.Load(), f.bypasses())
		}
	})
}

func TestStoreIsNeverBypassed(t *testing.T) {
	withFleet(t, 2, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		m, key := f.connect(newSource("v", 0).cache(2)), f.keyAt(1)
		f.Partition([]int{0})
		if got, _ := getWithin(3*time.Second, m, key); got != "" {
			t.Errorf("got %q", got)
		}
	})
}

func TestMemberKeepsTheOldestLoadsWhoseCallersHaveGone(t *testing.T) {
	for _, where := range []string{"owner", "caller"} {
		t.Run(where, func(t *testing.T) {
			db := newSource("v", 30*time.Second)
			opts, front := db.cache(1), shard.Options[string]{}
			if where == "caller" {
				opts.Load, front.Load = nil, db.load
			}
			withFleet(t, 1, opts, func(t *testing.T, f *fleet) {
				m := f.connect(front)
				ctx, cancel := context.WithCancel(t.Context())
				var callers sync.WaitGroup
				for k := range 100 {
					callers.Go(func() { _, _, _ = m.Get(ctx, fmt.Sprint(k)) })
					time.Sleep(10 * time.Millisecond)
				}
				callers.Go(func() {
					if got, err := getWithin(time.Minute, m, "awaited"); got != "v" {
						t.Errorf("a patient caller gets %q and %v", got, err)
					}
				})
				cancel()
				if time.Sleep(time.Second); db.running.Load() != 64+1 {
					t.Errorf("%d loads are running, want 64 and one with a caller", db.running.Load())
				}
				callers.Wait()
				if took := elapsed(func() { f.expectFilled(64, "v") }); took > 0 || f.copies() != 64+1 {
					t.Errorf("the cache has %d keys, and reading the oldest takes %v", f.copies(), took)
				}
			})
		})
	}
}

func TestWritesStartFromTheLoadedValue(t *testing.T) {
	for _, where := range []string{"owner", "caller"} {
		t.Run(where, func(t *testing.T) {
			db := newSource("", 100*time.Millisecond)
			synctest.Test(t, func(t *testing.T) {
				f := newFleet(t, hearsaytest.Options{Nodes: 2}, func(i int) shard.Options[string] {
					opts := db.cache(2)
					if (i == 1) != (where == "owner") {
						opts.Load = nil
					}
					return shard.WithShards(opts, 8)
				})
				f.settle()
				key := f.keyAt(1)
				writes := []func() (string, error){
					func() (string, error) { return f.at(0).Update(t.Context(), key, adding("w")) },
					func() (string, error) { return f.adder(0).Call(t.Context(), key, "w") },
				}
				for i, write := range writes {
					for stored, want := range map[string]string{"v": "v w", "": " w", brokenSource: ""} {
						db.value.Store(stored)
						f.remove(0, key)
						before := db.queries.Load()
						got, err := write()
						if got != want || (err != nil) != (want == "") || errors.Is(err, shard.ErrUncertain) || db.queries.Load() != before+1 {
							t.Errorf("write %d on %q gives %q and %v, with %d queries", i, stored, got, err, db.queries.Load()-before)
						}
					}
				}
				db.value.Store("v")
				f.remove(0, key)
				together(numbers(10), func(i int) { _, _ = writes[i%2]() })
				f.expect(0, key, "v"+strings.Repeat(" w", 10))
			})
		})
	}
}

func TestVersionOfAValueThatIsNotStoredNeverMatches(t *testing.T) {
	db := newSource("old", time.Second)
	withFleet(t, 1, db.cache(1), func(t *testing.T, f *fleet) {
		time.AfterFunc(time.Second/2, func() { f.remove(0, "k") })
		overtaken, err := f.at(0).Entry(t.Context(), "k")
		if overtaken.Value != "old" || overtaken.Version == "" {
			t.Fatalf("got %+v and %v", overtaken, err)
		}
		f.put(0, "k", "new")
		_, err = f.at(0).PutIf(t.Context(), "k", "from old", overtaken.Version)
		wantError(t, err, shard.ErrChanged, false)
	})
}

func TestDeletionIsUncertainWhileMostMembersAreSilent(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{Cache: true}, func(t *testing.T, f *fleet) {
		ctx, m := t.Context(), f.at(0)
		f.Partition([]int{0})
		time.Sleep(time.Minute)
		for name, remove := range map[string]func() error{
			"Delete": func() error { return m.Delete(ctx, "1") },
			"DeleteIf": func() error {
				e, _ := m.Entry(ctx, "1")
				return m.DeleteIf(ctx, "1", e.Version)
			},
			"operation": func() error { _, err := f.adder(0).Call(ctx, "1", ""); return err },
			"DeleteAll": func() error { _, err := m.DeleteAll(ctx, "1"); return err },
			"Clear":     func() error { return m.Clear(ctx) },
		} {
			f.fill(20, "v")
			if err := remove(); !errors.Is(err, shard.ErrUncertain) {
				t.Errorf("%s returns %v", name, err)
			}
			f.expect(0, "1", "")
			if name == "Clear" && f.at(0).Stats().Keys > 0 {
				t.Error("Clear has left keys")
			}
		}
		_, err := m.DeleteAll(ctx, "no such key")
		wantError(t, err, shard.ErrUncertain, true)
		f.remove(1, "1")
		f.reunite()
		f.remove(0, "1")

		together([]int{1, 2}, f.Crash)
		time.Sleep(2 * time.Minute)
		f.remove(0, "1")
	})
}

// With one copy, no follower holds a deletion up, and a node that is cut off does not suspect most of a larger cluster.
func TestDeletionIsUncertainSoonAfterItsOwnerIsCutOff(t *testing.T) {
	for _, nodes := range []int{2, 3, 7} {
		withFleet(t, nodes, shard.Options[string]{Cache: true, Copies: 1}, func(t *testing.T, f *fleet) {
			key := f.keyAt(0)
			f.Partition([]int{0})
			cut := time.Now()
			for time.Sleep(noticeTime); time.Since(cut) < 2*time.Minute; time.Sleep(500 * time.Millisecond) {
				if err := f.at(0).Delete(t.Context(), key); !errors.Is(err, shard.ErrUncertain) {
					t.Fatalf("%v after one of %d members was cut off, its deletion returns %v", time.Since(cut), nodes, err)
				}
			}
			f.reunite()
			f.remove(0, key)
		})
	}
}

// A node that is cut off misses only a sample of 16 members at first, which is less than half of these.
func TestDeletionIsUncertainSoonAfterItsOwnerIsCutOffFromALargeCache(t *testing.T) {
	testsize.Large(t)
	// A node that still reaches a neighbor may need the whole 8 s in which a silent host is known.
	for neighbors, notice := range []time.Duration{noticeTime, 8 * time.Second} {
		withFleet(t, 40, shard.Options[string]{Cache: true, Copies: 1}, func(t *testing.T, f *fleet) {
			time.Sleep(10 * time.Second) // in its first seconds, a node that is cut off may miss nobody
			owner := f.homes("k")[0]
			f.Partition(append(f.others(owner)[:neighbors], owner))
			cut := time.Now()
			for time.Sleep(notice); time.Since(cut) < notice+4*time.Second; time.Sleep(time.Second) {
				if err := f.at(owner).Delete(t.Context(), "k"); !errors.Is(err, shard.ErrUncertain) {
					t.Fatalf("%v after the owner and %d others were cut off, its deletion returns %v", time.Since(cut), neighbors, err)
				}
			}
			f.Heal()
			time.Sleep(noticeTime)
			f.remove(owner, "k")
		})
	}
}

// reunite ends a partition, and waits until the map has settled and node 0 misses nobody. The second may take half a second longer.
func (f *fleet) reunite() {
	f.Heal()
	f.settle()
	f.Await("node 0 misses nobody", func() bool { return len(f.Node(0).Freshness().Missing) == 0 })
}

func TestClearOutlastsTheReturnOfAnOwnerWhoseKeysItDidNotFind(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{Cache: true, Copies: 1}, func(t *testing.T, f *fleet) {
		key := f.keyAt(2)
		f.put(0, key, "stale")
		f.Partition([]int{2})
		time.Sleep(time.Minute)
		if err := f.at(0).Clear(t.Context()); err != nil {
			t.Fatal(err)
		}
		f.Heal()
		f.settle()
		f.expect(0, key, "")
	})
}

func TestCallerOutlastsTheCancellationOfTheLoadThatItHasJoined(t *testing.T) {
	db := newSource("v", 3*time.Second)
	withFleet(t, 1, shard.Options[string]{Cache: true}, func(t *testing.T, f *fleet) {
		first, second := f.connect(db.cache(1)), f.connect(db.cache(1))
		together(numbers(64), func(k int) { _, _ = getWithin(time.Millisecond, first, fmt.Sprint(k)) })
		go func() { _, _ = getWithin(time.Second/2, first, "k") }()
		time.Sleep(time.Second / 4)
		if got, err := getWithin(4*time.Second, second, "k"); got != "v" {
			t.Errorf("got %q and %v", got, err)
		}
		served := f.at(0).Stats().Served
		if time.Sleep(5 * time.Second); f.at(0).Stats().Served != served {
			t.Error("the owner still gets requests")
		}
	})
}

func TestKeyThatIsAlwaysBeingWrittenIsNoReasonToBypassTheCache(t *testing.T) {
	withCluster(t, hearsaytest.Options{Nodes: 3, Latency: 10 * time.Millisecond}, newSource("v", 0).cache(3), func(t *testing.T, f *fleet) {
		key, end := f.keyAt(1), time.Now().Add(3*time.Second)
		together(numbers(9), func(i int) {
			time.Sleep(time.Duration(i) * 3 * time.Millisecond)
			for i < 8 && time.Now().Before(end) {
				f.put(1, key, "v")
			}
			if i == 8 {
				_, _ = getWithin(time.Millisecond, f.at(0), key)
				time.Sleep(2 * time.Second)
				f.expect(0, key, "v")
			}
		})
		if f.bypasses() > 0 {
			t.Error("a read has bypassed the cache")
		}
	})
}

func TestCallerThatWillNotLoadKeepsNobodyWaiting(t *testing.T) {
	db := newSource("v", time.Second)
	withCluster(t, hearsaytest.Options{Nodes: 2, Latency: 10 * time.Millisecond}, shard.Options[string]{Cache: true}, func(t *testing.T, f *fleet) {
		key, first, second := f.keyAt(1), f.connect(db.cache(3)), f.connect(db.cache(3))
		time.Sleep(time.Second)
		_, err := getWithin(15*time.Millisecond, first, key)
		wantError(t, err, context.DeadlineExceeded, false)
		if got, err := getWithin(2*time.Second, second, key); got != "v" {
			t.Errorf("after a caller has given up: got %q and %v", got, err)
		}

		f.remove(0, key)
		go func() { _, _ = getWithin(time.Minute, first, key) }()
		time.Sleep(100 * time.Millisecond)
		time.AfterFunc(100*time.Millisecond, func() { _ = first.Close(t.Context()) })
		if got, err := getWithin(2*time.Second, second, key); got != "v" {
			t.Errorf("after a caller has closed the map: got %q and %v", got, err)
		}
	})
}

func TestWriteFindsALoadedValueThatExpiresAtOnce(t *testing.T) {
	db := newSource("v", 0)
	withCluster(t, hearsaytest.Options{Nodes: 2, Latency: 10 * time.Millisecond}, db.cache(2), func(t *testing.T, f *fleet) {
		key := f.keyAt(1)
		for _, terms := range []shard.Terms{{TTL: time.Microsecond}, {Expires: time.Now().Add(-time.Hour)}} {
			m, before := f.at(0).On(terms), db.queries.Load()
			updated, errUpdate := m.Update(t.Context(), key, adding("w"))
			added, errOp := m.Op("add", func(e *shard.Edit[string], _ string) (string, error) { return e.Value, nil }).Call(t.Context(), key, "w")
			if updated != "v w" || added != "v w" || db.queries.Load() != before+2 {
				t.Errorf("%+v: got %q, %q and %v, with %d queries", terms, updated, added, errors.Join(errUpdate, errOp), db.queries.Load()-before)
			}
			f.remove(0, key)
		}
	})
}

func TestLoadsOfUpdatesThatHaveLinedUpAreLimitedToo(t *testing.T) {
	db := newSource("v", 30*time.Second)
	withFleet(t, 1, db.cache(1), func(t *testing.T, f *fleet) {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		together(numbers(200), func(i int) { _, _ = f.at(0).Update(ctx, fmt.Sprint(i/2), adding("w")) })
		if time.Sleep(time.Second); db.running.Load() != 64 {
			t.Errorf("%d loads are running", db.running.Load())
		}
	})
}
