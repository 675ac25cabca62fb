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

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/shard"
)

func TestAbandonedReadsLeaveNoBacklog(t *testing.T) {
	testsize.Medium(t)
	withFleet(t, 2, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		key, value := f.keyAt(0), strings.Repeat("v", 100_000)
		f.put(0, key, value)
		f.SetLatency(40 * time.Millisecond)
		var reading sync.WaitGroup
		for range 300 {
			reading.Go(func() {
				for range 10 {
					ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
					_, _, _ = f.at(1).Get(ctx, key) // the link cannot carry all answers
					cancel()
				}
			})
		}
		reading.Wait()
		if took := elapsed(func() { f.expect(1, key, value) }); took > time.Second {
			t.Errorf("a read after the overload has taken %v", took)
		}
	})
}

func TestOperationDoesNotRunAfterItsDeadline(t *testing.T) {
	withFleet(t, 2, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		key := f.keyAt(0)
		var runs atomic.Int64
		var slow [2]shard.Op[string, string]
		for i := range slow {
			slow[i] = f.at(i).Op("slow", func(e *shard.Edit[string], word string) (string, error) {
				runs.Add(1)
				time.Sleep(20 * time.Millisecond)
				e.Set(word)
				return "", nil
			})
		}
		var calling sync.WaitGroup
		for n := range 200 {
			calling.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
				defer cancel()
				_, _ = slow[n%2].Call(ctx, key, fmt.Sprint(n)) // most are too late
			})
		}
		calling.Wait()
		f.put(1, key, "v")
		synctest.Sleep(time.Second)
		if runs.Load() > 7 {
			t.Errorf("an operation of 20 ms has run %d times for callers that waited 100 ms", runs.Load())
		}
	})
}

func TestAbandonedWritesLeaveNoBacklog(t *testing.T) {
	testsize.Medium(t)
	for writer, role := range []string{"owner", "follower"} {
		t.Run(role, func(t *testing.T) {
			withFleet(t, 2, shard.Options[string]{}, func(t *testing.T, f *fleet) {
				key, value := f.keyAt(0), strings.Repeat("v", 100_000)
				f.SetLatency(200 * time.Millisecond)
				var uncertain atomic.Int64
				var writing sync.WaitGroup
				for range 20 {
					writing.Go(func() {
						for range 10 {
							ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
							if errors.Is(f.at(writer).Put(ctx, key, value), shard.ErrUncertain) {
								uncertain.Add(1)
							}
							cancel()
						}
					})
				}
				writing.Wait()
				if uncertain.Load() > 40 {
					t.Errorf("20 callers have left %d writes behind, of which none was answered", uncertain.Load())
				}
				f.put(writer, key, "last")
				f.expect(1-writer, key, "last")
			})
		})
	}
}

func TestAbandonedCallsOfASlowOperationDelayNoOtherKey(t *testing.T) {
	testsize.Medium(t)
	for _, keys := range []int{1, 10, 2000} {
		withFleet(t, 1, shard.Options[string]{}, func(t *testing.T, f *fleet) {
			slow := f.at(0).Op("slow", func(*shard.Edit[string], string) (string, error) {
				time.Sleep(30 * time.Second)
				return "", nil
			})
			var calling sync.WaitGroup
			for i := range 2000 {
				calling.Go(func() {
					ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
					defer cancel()
					_, _ = slow.Call(ctx, fmt.Sprint(i%keys), "") // all are too late
				})
			}
			calling.Wait()
			if took := elapsed(func() { f.put(0, "other", "v") }); took > 0 {
				t.Errorf("beside %d slow keys, a write of another has taken %v", keys, took)
			}
			f.put(0, "0", "v")
		})
	}
}
