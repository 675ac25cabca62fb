package shard_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/shard"
)

const batchTrip = 20 * time.Millisecond

// withTrips is withFleet on a network whose round trips take batchTrip.
func withTrips(t *testing.T, nodes int, opts shard.Options[string], test func(t *testing.T, f *fleet)) {
	withCluster(t, hearsaytest.Options{Nodes: nodes, Latency: batchTrip / 2}, opts, test)
}

// numbered yields keys that consist of a prefix and a number, all with one value.
func numbered(prefix string, keys int, value string) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for k := 0; k < keys && yield(fmt.Sprint(prefix, k), value); k++ {
		}
	}
}

func (f *fleet) putAll(i int, values iter.Seq2[string, string]) {
	f.t.Helper()
	if err := f.at(i).PutAll(f.t.Context(), values); err != nil {
		f.t.Fatal(err)
	}
}

// expectAll checks the whole content of the map, with a listing and with GetAll.
func (f *fleet) expectAll(i int, want map[string]string) {
	f.t.Helper()
	listed := map[string]string{}
	for e, err := range f.at(i).All(f.t.Context(), "") {
		if err != nil {
			f.t.Fatal(err)
		}
		listed[e.Key] = e.Value
	}
	got, err := f.at(i).GetAll(f.t.Context(), append(slices.Collect(maps.Keys(want)), "missing"))
	if !maps.Equal(listed, want) || !maps.Equal(got, want) || err != nil {
		f.t.Fatalf("All has %d keys, and GetAll %d, %v; want %d, or their values differ", len(listed), len(got), err, len(want))
	}
}

func TestBatchesTakeFewRoundTrips(t *testing.T) {
	withTrips(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		const keys = 10_000
		m, ctx := f.at(0), t.Context()
		trips := func(call func()) int { return int(elapsed(call) / batchTrip) }
		if n := trips(func() { f.putAll(0, numbered("a/", keys, "v")) }); n > 12 {
			t.Errorf("PutAll takes %d round trips", n)
		}
		f.expectAll(1, maps.Collect(numbered("a/", keys, "v")))
		if n := trips(func() { f.putAll(0, numbered("b", 100, "v")) }); n > 2 {
			t.Errorf("PutAll of a few keys takes %d round trips", n)
		}
		var count int
		var err error
		if n := trips(func() { count, err = m.Len(ctx) }); n > 1 || count != keys+100 || err != nil {
			t.Errorf("Len returns %d, %v after %d round trips", count, err, n)
		}
		if n := trips(func() { count, err = m.DeleteAll(ctx, "a/") }); n > 20 || count != keys || err != nil {
			t.Errorf("DeleteAll returns %d, %v after %d round trips", count, err, n)
		}
		f.expectAll(2, maps.Collect(numbered("b", 100, "v")))
		_, err = m.DeleteAll(ctx, "")
		wantError(t, err, shard.ErrOptions, false)
		if err := m.Clear(ctx); err != nil {
			t.Fatal(err)
		}
		f.expectAll(1, nil)
	})
}

func TestBatchesCarryTheLargestValues(t *testing.T) {
	for _, isRelayed := range []bool{false, true} {
		withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
			if isRelayed { // requests of the node then take the place of the connection
				f.CutLink(0, 1)
				synctest.Sleep(20 * time.Second)
			}
			values := maps.Collect(numbered("large", 24, strings.Repeat("v", shard.ValueMax)))
			maps.Insert(values, numbered("small", 500, "v"))
			f.putAll(0, maps.All(values))
			f.expectAll(1, values)
		})
	}
}

func TestGetAllFetchesInBatchesWhatExceedsOneResponse(t *testing.T) {
	withTrips(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		want := maps.Collect(numbered("k", 2000, strings.Repeat("v", 2000)))
		f.putAll(0, maps.All(want))
		before, during := runtime.NumGoroutine(), make(chan int)
		time.AfterFunc(batchTrip*3/2, func() { during <- runtime.NumGoroutine() })
		got, err := f.at(0).GetAll(t.Context(), slices.Collect(maps.Keys(want)))
		if more := <-during - before; more > 100 || err != nil || !maps.Equal(got, want) {
			t.Errorf("got %d keys and %v, with %d goroutines", len(got), err, more)
		}
	})
}

func TestTheLaterOfEqualKeysWins(t *testing.T) {
	withTrips(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		repeating := func(yield func(string, string) bool) {
			for k := 0; k < 15_000 && yield(fmt.Sprint(k/2%5000), fmt.Sprint(k)); k++ {
			}
		}
		f.putAll(0, repeating)
		f.expectAll(1, maps.Collect(repeating))
	})
}

func TestPutAllWritesTheKeysOfASlowSourceAsTheyCome(t *testing.T) {
	withTrips(t, 3, shard.Options[string]{}, func(_ *testing.T, f *fleet) {
		f.putAll(0, func(yield func(string, string) bool) {
			for key, value := range numbered("k", 3, "v") {
				yield(key, value)
				synctest.Sleep(5 * batchTrip)
				f.expect(1, key, value)
			}
		})
	})
}

func TestPutAllCopiesTheBufferOfItsSource(t *testing.T) {
	withHolderAndGuest(t, 0, func(t *testing.T, holder, guest *shard.Map[[]byte]) {
		err := guest.PutAll(t.Context(), func(yield func(string, []byte) bool) {
			buffer := []byte("a")
			for ; buffer[0] <= 'z' && yield(string(buffer), buffer); buffer[0]++ {
			}
		})
		got, errGet := holder.GetAll(t.Context(), []string{"a", "z"})
		if err != nil || errGet != nil || string(got["a"]) != "a" || string(got["z"]) != "z" {
			t.Errorf("got %q, %v, %v", got, err, errGet)
		}
	})
}

func TestPutAllSaysWhetherItMayHaveWritten(t *testing.T) {
	withTrips(t, 3, shard.Options[string]{MaxBytes: 1 << 20}, func(t *testing.T, f *fleet) {
		m, large := f.at(0), strings.Repeat("v", shard.ValueMax+1)
		wantError(t, m.PutAll(t.Context(), numbered("k", 2, large)), shard.ErrTooLarge, false)
		canceled, cancel := context.WithCancel(t.Context())
		cancel()
		wantError(t, m.PutAll(canceled, numbered("k", 100, "v")), context.Canceled, false)
		f.expectAll(1, nil)

		err := m.PutAll(t.Context(), func(yield func(string, string) bool) { _ = yield("a", "v") && yield("b", large) && yield("c", "v") })
		wantError(t, err, shard.ErrTooLarge, true)
		f.expectAll(1, map[string]string{"a": "v"})

		brief, cancel := context.WithTimeout(t.Context(), batchTrip/4)
		defer cancel()
		wantError(t, m.PutAll(brief, maps.All(map[string]string{f.keyAt(1): "v"})), context.DeadlineExceeded, true)

		wantError(t, m.PutAll(t.Context(), numbered("endless", 1<<30, strings.Repeat("v", 1000))), shard.ErrFull, true)
		synctest.Sleep(time.Second)
		wantError(t, m.PutAll(t.Context(), numbered("more", 100, "v")), shard.ErrFull, false)
	})
}

// The owner applies the batch, and is cut off before it can answer. Its successor gets the retries. When the two meet again, neither may
// a key have two values, nor may a deleted one return.
func TestABatchThatReachesTwoOwnersTakesEffectOnce(t *testing.T) {
	withTrips(t, 5, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		want := maps.Collect(numbered("k", 400, "v"))
		owner := f.homes("k0")[0]
		caller := f.others(owner)[0]
		time.AfterFunc(batchTrip*3/4, func() { f.Partition([]int{owner}) })
		f.putAll(caller, maps.All(want))
		if _, err := f.at(caller).DeleteAll(t.Context(), "k1"); err != nil {
			t.Fatal(err)
		}
		maps.DeleteFunc(want, func(key, _ string) bool { return strings.HasPrefix(key, "k1") })
		synctest.Sleep(2 * time.Minute)
		f.Heal()
		f.settle()
		f.expectAll(owner, want)
	})
}

func TestConcurrentDeleteAllsCountEachKeyOnce(t *testing.T) {
	withTrips(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.putAll(0, numbered("k", 300, "v"))
		var counts [2]int
		var errs [2]error
		together([]int{0, 1}, func(i int) { counts[i], errs[i] = f.at(i).DeleteAll(t.Context(), "k") })
		if err := errors.Join(errs[:]...); counts[0]+counts[1] != 300 || err != nil {
			t.Errorf("got %v, %v", counts, err)
		}
	})
}

func TestGetAllLoadsItsMissingKeysAtOnce(t *testing.T) {
	load := func(_ context.Context, key string) (string, bool, error) {
		time.Sleep(time.Second)
		return "v", key != "missing", nil
	}
	withTrips(t, 3, shard.Options[string]{Cache: true, Load: load}, func(t *testing.T, f *fleet) {
		want := maps.Collect(numbered("k", 100, "v"))
		keys := slices.Concat(slices.Collect(maps.Keys(want)), []string{"missing", "k1"})
		var got map[string]string
		var err error
		if took := elapsed(func() { got, err = f.at(0).GetAll(t.Context(), keys) }); took > 2*time.Second || err != nil || !maps.Equal(got, want) {
			t.Errorf("got %d keys and %v after %v", len(got), err, took)
		}
	})
}

func TestAFullMapTakesWritesAsSoonAsItIsCleared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, hearsaytest.Options{Nodes: 3, Latency: 5 * time.Millisecond}, func(i int) shard.Options[string] {
			return shard.WithShards(shard.Options[string]{Merge: union, MaxBytes: 100_000 << i}, 8)
		})
		f.settle()
		m, value := f.at(1), strings.Repeat("v", 1000)
		f.fill(50, value)
		var backup bytes.Buffer
		if err := m.Backup(t.Context(), &backup); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			for k := 0; m.Put(t.Context(), fmt.Sprint("more", k), value) == nil; k++ {
			}
			time.Sleep(time.Second)
			for k := range 20 {
				took := elapsed(func() { wantError(t, m.Put(t.Context(), fmt.Sprint("refused", k), value), shard.ErrFull, false) })
				if took > 10*time.Millisecond {
					t.Errorf("a full map refuses a write after %v, which is more than a round trip", took)
				}
			}
			if err := errors.Join(m.Clear(t.Context()), m.Restore(t.Context(), bytes.NewReader(backup.Bytes()))); err != nil {
				t.Fatal(err)
			}
			f.expectFilled(50, value)
		}
	})
}

func TestAMapThatStaysFullAfterDeletionsRefusesWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFleet(t, hearsaytest.Options{Nodes: 2}, func(i int) shard.Options[string] {
			return shard.WithShards(shard.Options[string]{Merge: union, MaxBytes: 10_000 << (10 * i)}, 8)
		})
		f.settle()
		key := f.keyAt(1, 0)
		f.put(1, key, strings.Repeat("v", 50_000))
		time.Sleep(time.Second)
		f.put(1, key, strings.Repeat("v", 20_000))
		for _, limit := range []time.Duration{2 * time.Second, 0} { // only the first waits for news of the full member
			took := elapsed(func() { wantError(t, f.at(1).Put(t.Context(), key, strings.Repeat("v", 30_000)), shard.ErrFull, false) })
			if took > limit {
				t.Errorf("the write is refused after %v, want at most %v", took, limit)
			}
		}
	})
}
