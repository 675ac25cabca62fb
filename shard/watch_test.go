package shard_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/shard"
	"github.com/hearsay-gossip/hearsay/typed"
)

// tracker applies the changes of a watch to a Go map.
type tracker struct {
	t     *testing.T
	stop  context.CancelFunc
	waits atomic.Int64 // see [counted]

	mu      sync.Mutex
	entries map[string]shard.Entry[string]
	changes []string // since the last call of expect
	errs    []error
	resumed chan struct{} // set while the tracker is paused
	isEnded bool
}

func track(t *testing.T, watch func(context.Context, string) iter.Seq2[shard.Change[string], error], prefix string) *tracker {
	ctx, stop := context.WithCancel(t.Context())
	r := &tracker{t: t, stop: stop, entries: map[string]shard.Entry[string]{}}
	go func() {
		for change, err := range watch(counted{ctx, &r.waits}, prefix) {
			if resumed := r.apply(change, err); resumed != nil {
				select {
				case <-resumed:
				case <-ctx.Done():
				}
			}
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.isEnded = true
	}()
	return r
}

func (r *tracker) apply(change shard.Change[string], err error) (resumed chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := change.Entry
	switch {
	case err != nil:
		r.errs = append(r.errs, err)
		return r.resumed
	case change.Kind == shard.Written:
		r.entries[e.Key] = e
	case change.Kind != shard.Current:
		delete(r.entries, e.Key)
	}
	r.changes = append(r.changes, strings.TrimSpace(fmt.Sprintf("%v %s %.20s", change.Kind, e.Key, e.Value)))
	return r.resumed
}

// pause makes the tracker stop behind its next change, until the result is called.
func (r *tracker) pause() (resume func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.resumed = make(chan struct{})
	resumed := r.resumed
	return func() { close(resumed) }
}

// take waits a second, and returns the changes and the errors since its last call.
func (r *tracker) take() (changes []string, errs []error) {
	time.Sleep(time.Second)
	r.mu.Lock()
	defer r.mu.Unlock()
	changes, errs, r.changes, r.errs = r.changes, r.errs, nil, nil
	return changes, errs
}

func (r *tracker) expect(want ...string) {
	r.t.Helper()
	if got, errs := r.take(); !slices.Equal(got, want) || errs != nil {
		r.t.Fatalf("the watch yields %q and %v, want %q", got, errs, want)
	}
}

func (r *tracker) expectError(want error, ends bool) (changes []string) {
	r.t.Helper()
	changes, errs := r.take()
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(errs) != 1 || !errors.Is(errs[0], want) || r.isEnded != ends {
		r.t.Fatalf("the watch yields %v, want %v; it has ended: %t", errs, want, r.isEnded)
	}
	return changes
}

func (r *tracker) now() map[string]shard.Entry[string] {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.entries)
}

// expectAll fails unless the tracker has the entries of a listing, with their versions and expiries. It returns the changes.
func (r *tracker) expectAll(m *shard.Map[string], prefix string) (changes []string) {
	r.t.Helper()
	changes, errs := r.take()
	got, keys := r.now(), 0
	for e, err := range m.All(r.t.Context(), prefix) {
		if got[e.Key] != e || err != nil {
			r.t.Fatalf("the watch has %.40v, and the map has %.40v, %v", got[e.Key], e, err)
		}
		keys++
	}
	if len(got) != keys || errs != nil {
		r.t.Fatalf("the watch has %d of %d keys, and the errors %v", len(got), keys, errs)
	}
	return changes
}

func countKind(changes []string, kind shard.ChangeKind) (n int) {
	for _, change := range changes {
		if strings.HasPrefix(change, kind.String()) {
			n++
		}
	}
	return n
}

func TestWatchAllYieldsEntriesInOrderAndThenChanges(t *testing.T) {
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		for _, key := range []string{"a/3", "a/1", "a", "a/2", "b/1"} {
			f.put(0, key, "v")
		}
		connected := f.connect(shard.Options[string]{})
		trackers := []*tracker{track(t, f.at(1).WatchAll, "a/"), track(t, connected.WatchAll, "a/")}
		expect := func(want ...string) {
			t.Helper()
			for _, r := range trackers {
				r.expect(want...)
			}
		}
		expect("written a/1 v", "written a/2 v", "written a/3 v", "current")
		f.put(2, "a/2", "w")
		f.put(2, "b/1", "w")
		expect("written a/2 w")
		f.remove(2, "a/1")
		f.remove(2, "a/missing")
		expect("removed a/1")
		if err := connected.On(shard.Terms{TTL: time.Hour / 20}).Put(t.Context(), "a/3", "brief"); err != nil {
			t.Fatal(err)
		}
		expect("written a/3 brief")
		trackers[0].expectAll(connected, "a/")
		time.Sleep(time.Hour / 20)
		expect("removed a/3")

		if err := connected.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		trackers[1].expectError(shard.ErrClosed, true)
		track(t, connected.WatchAll, "").expectError(shard.ErrClosed, true)
		track(t, f.at(0).WatchAll, strings.Repeat("a", shard.KeyMax+1)).expect("current")
	})
}

func TestLaterWatcherOfAPrefixBeginsWithThePresentEntries(t *testing.T) {
	withFleet(t, 4, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		homes := f.homes("k")
		far := f.others(homes...)[0]
		f.SetLatency(30*time.Millisecond, far)
		f.put(0, "j", "old")
		first := track(t, f.at(far).WatchAll, "")
		first.expect("written j old", "current")
		f.put(homes[0], "k", "new")
		track(t, f.at(far).WatchAll, "").expect("written j old", "written k new", "current")
		first.expect("written k new")
	})
}

func TestSlowWatcherSkipsToTheLatestEntriesAndDelaysNoOther(t *testing.T) {
	testsize.Medium(t)
	withFleet(t, 2, shard.Options[string]{MaxBytes: 64 << 20}, func(t *testing.T, f *fleet) {
		f.put(0, "gone", "v")
		slow, quick := track(t, f.at(0).WatchAll, ""), track(t, f.at(0).WatchAll, "")
		slow.expect("written gone v", "current")
		resume := slow.pause()
		f.put(0, "first", "v")
		slow.expect("written first v")
		for round := range 3 {
			f.fill(40, fmt.Sprint(round)+strings.Repeat("v", 100_000)) // more than a member keeps for its readers
			f.put(0, "passing", "v")
			quick.expectAll(f.at(0), "")
			f.remove(0, "passing")
		}
		f.remove(0, "gone")
		quick.expectAll(f.at(0), "")
		resume()
		changes := slow.expectAll(f.at(0), "")
		if len(changes) != 41 || !slices.Contains(changes, "removed gone") {
			t.Errorf("the slow reader gets %q", changes)
		}
	})
}

func TestWatchAllShowsNoWriteBeforeItsCommit(t *testing.T) {
	withFleet(t, 2, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		homes := f.homes("k")
		r := track(t, f.at(homes[0]).WatchAll, "")
		r.expect("current")
		f.SetLatency(50*time.Millisecond, homes[1])
		var writing sync.WaitGroup
		writing.Go(func() { f.put(homes[0], "k", "v") })
		time.Sleep(40 * time.Millisecond)
		if got := r.now(); len(got) != 0 {
			t.Errorf("before the follower has the write, the watch has %v", got)
		}
		writing.Wait()
		r.expect("written k v")
	})
}

func TestWatchAllRepeatsNothingWhenKeysMove(t *testing.T) {
	testsize.Medium(t)
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.fill(50, "v")
		r := track(t, f.at(0).WatchAll, "")
		r.expectAll(f.at(0), "")
		f.Add()
		f.settle()
		f.stop(1)
		f.Crash(2)
		f.settle()
		r.expect()
		f.fill(50, "w")
		if changes := r.expectAll(f.at(0), ""); len(changes) != 50 {
			t.Errorf("the watch yields %q", changes)
		}
	})
}

func TestWatchAllCatchesUpAfterAPartition(t *testing.T) {
	testsize.Medium(t)
	withFleet(t, 2, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.fill(20, "v")
		trackers := []*tracker{track(t, f.at(0).WatchAll, ""), track(t, f.at(1).WatchAll, "")}
		f.Partition([]int{0}, []int{1})
		time.Sleep(time.Minute)
		for k := range 5 {
			f.put(0, fmt.Sprint(k), "left")
			time.Sleep(time.Millisecond)
			f.put(1, fmt.Sprint(k), "right")
			f.remove(k%2, fmt.Sprint(10+k))
		}
		f.Heal()
		f.settle()
		for _, r := range trackers {
			changes := r.expectAll(f.at(0), "")
			if countKind(changes, shard.Removed) != 5 || r.now()["0"].Value != "left+right" {
				t.Errorf("the watch yields %q", changes)
			}
		}
	})
}

func TestWatchAllReportsEachOutageOnceAndRemovesNothing(t *testing.T) {
	testsize.Medium(t)
	withDisks(t, 4, shard.Options[string]{Copies: 2}, func(t *testing.T, f *fleet) {
		homes := f.homes("0")
		watcher := f.others(homes...)[0]
		f.fill(30, "v")
		r := track(t, f.at(watcher).WatchAll, "")
		r.expectAll(f.at(watcher), "")
		available := f.keyAt(watcher)
		for outage := range 2 {
			f.Crash(homes[0])
			f.Crash(homes[1])
			time.Sleep(3 * time.Minute)
			f.put(watcher, available, fmt.Sprint(outage))
			if changes := r.expectError(shard.ErrUnavailable, false); len(changes) != 1 {
				t.Fatalf("during the outage, the watch yields %q", changes)
			}
			late := track(t, f.at(watcher).WatchAll, "")
			if changes := late.expectError(shard.ErrUnavailable, false); len(changes) == 0 || slices.Contains(changes, "current") {
				t.Fatalf("a watch that begins during the outage yields %q", changes)
			}
			waits := late.waits.Load()
			time.Sleep(10 * time.Second)
			if wakes := late.waits.Load() - waits; wakes > 0 {
				t.Errorf("without any change, the late watch has woken %d times", wakes)
			}
			f.Start(homes[0])
			f.Start(homes[1])
			f.settle()
			r.expect()
			if changes := late.expectAll(f.at(watcher), ""); countKind(changes, shard.Current) != 1 {
				t.Fatalf("after the outage, the late watch yields %q", changes)
			}
			late.stop()
		}
	})
}

func TestWatchAllGoesOnBehindValuesThatDoNotDecode(t *testing.T) {
	withFleet(t, 1, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		numbers, err := shard.Connect(t.Context(), f.Node(0), "m", shard.WithShards(shard.Options[int]{}, 8))
		if err != nil {
			t.Fatal(err)
		}
		f.put(0, "a", "no number")
		var got []string
		for change, err := range numbers.WatchAll(t.Context(), "") {
			got = append(got, fmt.Sprint(change.Kind, " ", change.Entry.Key, " ", errors.Is(err, typed.ErrDecode)))
			if change.Kind == shard.Current {
				break
			}
		}
		if !slices.Equal(got, []string{"written a true", "current  false"}) {
			t.Errorf("the watch yields %q", got)
		}
	})
}

func TestWatchAllFollowsTheEvictionsOfACache(t *testing.T) {
	withFleet(t, 2, shard.Options[string]{Cache: true, MaxBytes: 1 << 20}, func(t *testing.T, f *fleet) {
		r := track(t, f.at(0).WatchAll, "")
		r.expect("current")
		f.fill(100, strings.Repeat("v", 20_000))
		if changes := r.expectAll(f.at(1), ""); countKind(changes, shard.Removed) == 0 {
			t.Errorf("the watch yields %q", changes)
		}
	})
}

// longKeys returns keys of which a list takes about 1,100 bytes for each.
func longKeys(prefix string, n int) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for k := 0; k < n && yield(fmt.Sprintf("%s%0980d", prefix, k), "v"); k++ {
		}
	}
}

func (f *fleet) putLongKeys(prefix string, n int) {
	f.t.Helper()
	if err := f.at(0).PutAll(f.t.Context(), longKeys(prefix, n)); err != nil {
		f.t.Fatal(err)
	}
}

func TestWatchersShareAListThatTakesAnEighthAtMost(t *testing.T) {
	withFleet(t, 2, shard.Options[string]{MaxBytes: 8 << 20}, func(t *testing.T, f *fleet) {
		f.putLongKeys("a", 600)
		f.putLongKeys("b", 600)
		var sharers []*tracker
		for range 3 {
			sharers = append(sharers, track(t, f.at(0).WatchAll, "a"))
			sharers[len(sharers)-1].expectAll(f.at(0), "a")
		}
		track(t, f.at(0).WatchAll, "b").expectError(shard.ErrFull, true)
		f.putLongKeys("a", 1000)
		for _, r := range sharers {
			r.expectError(shard.ErrFull, true)
		}
		track(t, f.at(0).WatchAll, "b").expectAll(f.at(0), "b")
	})
}

func TestKeysThatAreGoneCountOnlyForTheReadersThatHadThem(t *testing.T) {
	withFleet(t, 1, shard.Options[string]{MaxBytes: 8 << 20}, func(t *testing.T, f *fleet) {
		slow, quick := track(t, f.at(0).WatchAll, ""), track(t, f.at(0).WatchAll, "")
		replaceAll := func(prefix string) {
			t.Helper()
			if err := f.at(0).Clear(t.Context()); err != nil {
				t.Fatal(err)
			}
			quick.expectAll(f.at(0), "")
			f.putLongKeys(prefix, 600)
			quick.expectAll(f.at(0), "")
		}
		resume := slow.pause()
		slow.expect("current")
		for _, prefix := range []string{"a", "b", "c"} {
			replaceAll(prefix)
		}
		resume()
		slow.expectAll(f.at(0), "")

		resume = slow.pause()
		f.put(0, "k", "v")
		slow.expect("written k v")
		replaceAll("d")
		resume()
		slow.expectError(shard.ErrFull, true)
	})
}

func TestWatchThatDoesNotFitEndsNoOther(t *testing.T) {
	withFleet(t, 1, shard.Options[string]{MaxBytes: 8 << 20}, func(t *testing.T, f *fleet) {
		f.putLongKeys("big", 1500)
		f.putLongKeys("small", 3)
		slow := track(t, f.at(0).WatchAll, "small")
		slow.expectAll(f.at(0), "small")
		resume := slow.pause()
		f.put(0, "small", "v")
		slow.expect("written small v")
		if _, err := f.at(0).DeleteAll(t.Context(), "small0"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		track(t, f.at(0).WatchAll, "big").expectError(shard.ErrFull, true)
		resume()
		slow.expectAll(f.at(0), "small")
	})
}

func TestOwnerBoundsTheChangesOfASubscriberAndThenDropsIt(t *testing.T) {
	testsize.Medium(t)
	withFleet(t, 3, shard.Options[string]{MaxBytes: 16 << 20}, func(t *testing.T, f *fleet) {
		f.put(0, "gone", "v")
		r := track(t, f.at(2).WatchAll, "")
		r.expectAll(f.at(0), "")
		f.SetLatency(100*time.Millisecond, 2)
		most := int64(0)
		var writing sync.WaitGroup
		writing.Go(func() { f.putLongKeys("a", 1700) })
		for range 1000 {
			time.Sleep(time.Millisecond)
			_, backlog := f.at(0).Subscriptions()
			most = max(most, backlog)
		}
		writing.Wait()
		f.remove(0, "gone")
		time.Sleep(5 * time.Second)
		r.expectAll(f.at(0), "")
		if most == 0 || most > 512<<10 {
			t.Errorf("the owner has kept %d bytes of changed keys", most)
		}

		ending := track(t, f.at(1).WatchAll, "none")
		ending.expect("current")
		ending.stop()
		f.Crash(2)
		time.Sleep(time.Second)
		if n, _ := f.at(0).Subscriptions(); n != 1 {
			t.Errorf("the owner has %d subscriptions, want that of the crashed member", n)
		}
		time.Sleep(70 * time.Second)
		if n, backlog := f.at(0).Subscriptions(); n != 0 || backlog != 0 {
			t.Errorf("the owner has %d subscriptions with %d bytes", n, backlog)
		}
	})
}

func TestWatchOwnHasEachKeyAtItsOwner(t *testing.T) {
	testsize.Medium(t)
	withFleet(t, 2, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.fill(50, "v")
		trackers := map[int]*tracker{0: track(t, f.at(0).WatchOwn, ""), 1: track(t, f.at(1).WatchOwn, "")}
		audit := func(keys int) (changes []string) {
			t.Helper()
			for i, r := range trackers {
				own, errs := r.take()
				got, want := slices.Sorted(maps.Keys(r.now())), slices.Sorted(f.at(i).Keys())
				if !slices.Equal(got, want) || errs != nil {
					t.Fatalf("n%d has %q and %v, want %q", i, got, errs, want)
				}
				changes, keys = append(changes, own...), keys-len(got)
			}
			if keys != 0 {
				t.Fatalf("%d keys are with no watch", keys)
			}
			return changes
		}
		audit(50)
		added := f.Add()
		synctest.Wait()
		trackers[added] = track(t, f.at(added).WatchOwn, "")
		f.settle()
		changes := audit(50)
		if moved := countKind(changes, shard.Moved); moved == 0 || moved != countKind(changes, shard.Written) || countKind(changes, shard.Removed) > 0 {
			t.Errorf("a scale-out yields %q", changes)
		}
		f.at(0).PretendPause(time.Minute) // it claims its shards again
		f.remove(0, "7")
		if changes := audit(49); !slices.Equal(changes, []string{"removed 7"}) {
			t.Errorf("a deletion yields %q", changes)
		}
		f.Crash(1)
		trackers[1].expectError(shard.ErrClosed, true)
		delete(trackers, 1)
		f.settle()
		audit(49)

		connected := f.connect(shard.Options[string]{})
		r := track(t, connected.WatchOwn, "")
		r.expect("current")
		if err := connected.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
		r.expectError(shard.ErrClosed, true)
	})
}

func TestWatchAllWorksAcrossABrokenLink(t *testing.T) {
	testsize.Medium(t)
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.fill(20, "v")
		r := track(t, f.at(0).WatchAll, "")
		r.expectAll(f.at(2), "")
		f.CutLink(0, 1) // the two then use requests through the third member
		for k := range 10 {
			f.remove(2, fmt.Sprint(10+k))
		}
		time.Sleep(2 * time.Minute)
		r.expectAll(f.at(2), "")
		together([]int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9}, func(k int) { f.put(1, fmt.Sprint(k), strings.Repeat("w", 250_000)) })
		time.Sleep(10 * time.Second)
		r.expectAll(f.at(2), "")
	})
}

func TestWatchAllGoesOnBehindValuesThatDoNotMerge(t *testing.T) {
	testsize.Medium(t)
	opts := shard.Options[string]{Merge: func(_, _ string) string { panic("no merge") }}
	withFleet(t, 2, opts, func(t *testing.T, f *fleet) {
		f.Partition([]int{0}, []int{1})
		time.Sleep(time.Minute)
		f.put(0, "a", "left")
		f.put(1, "a", "right")
		f.put(1, "b", "v")
		f.Heal()
		f.settle()
		r := track(t, f.at(0).WatchAll, "")
		if changes := r.expectError(typed.ErrDecode, false); !slices.Equal(changes, []string{"written b v", "current"}) {
			t.Errorf("the watch yields %q", changes)
		}
		f.put(1, "a", "whole")
		r.expect("written a whole")
	})
}

// counted is a context that counts how often anybody has begun to wait for it.
type counted struct {
	context.Context
	waits *atomic.Int64
}

func (c counted) Done() <-chan struct{} {
	c.waits.Add(1)
	return c.Context.Done()
}

func TestNewWatcherWakesNoOther(t *testing.T) {
	withFleet(t, 2, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.put(0, "k", "v")
		ctx := counted{t.Context(), new(atomic.Int64)}
		go f.at(0).Watch(ctx, "k")(func(shard.Entry[string], error) bool { return true })
		go f.at(0).WatchAll(ctx, "k")(func(shard.Change[string], error) bool { return true })
		time.Sleep(time.Second)
		before := ctx.waits.Load()
		for _, err := range f.at(0).Watch(t.Context(), "k") {
			if err != nil {
				t.Error(err)
			}
			break
		}
		track(t, f.at(0).WatchAll, "k").expect("written k v", "current")
		if wakes := ctx.waits.Load() - before; wakes > 0 {
			t.Errorf("the other watchers have woken %d times", wakes)
		}
	})
}

func TestAWatchDelaysNoChangeThatComesAlone(t *testing.T) {
	withFleet(t, 1, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		began, left := time.Now(), 200
		for _, err := range f.at(0).WatchAll(t.Context(), "") {
			if err != nil {
				t.Fatal(err)
			}
			if left == 0 {
				break
			}
			left--
			f.put(0, fmt.Sprint(left), "v")
		}
		if took := time.Since(began); took >= 20*time.Millisecond {
			t.Errorf("200 changes, each after the one before, take %v", took)
		}
	})
}

func TestWatchOfAHotKeyPollsAtABoundedRate(t *testing.T) {
	withFleet(t, 1, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		r := track(t, f.at(0).WatchAll, "")
		r.expect("current")
		for i := range 10_000 { // in one second
			f.put(0, "hot", fmt.Sprint(i))
			time.Sleep(100 * time.Microsecond)
		}
		if changes := r.expectAll(f.at(0), ""); len(changes) < 100 || len(changes) > 600 {
			t.Errorf("the watch has brought %d changes, each with a poll of its own", len(changes))
		}
	})
}
