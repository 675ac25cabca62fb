package shard_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/shard"
)

// putUntil writes keys that expire at one moment.
func (f *fleet) putUntil(i int, prefix string, keys int, expires time.Time) {
	f.t.Helper()
	if err := f.at(i).On(shard.Terms{Expires: expires}).PutAll(f.t.Context(), numbered(prefix, keys, "v")); err != nil {
		f.t.Fatal(err)
	}
}

// readCurrent watches a prefix until the watch is current.
func readCurrent(ctx context.Context, m *shard.Map[string], prefix string) error {
	for change, err := range m.WatchAll(ctx, prefix) {
		if err != nil || change.Kind == shard.Current {
			return err
		}
	}
	return ctx.Err()
}

func TestCallsDoNotWaitForAMassExpiry(t *testing.T) {
	testsize.Medium(t)
	const keys, others = 24_000, 10
	withDisks(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		ctx, m, expires := t.Context(), f.at(0), time.Now().Add(time.Second)
		f.putAll(0, numbered("other", others, "v"))
		f.putUntil(0, "k", keys, expires)
		time.Sleep(time.Until(expires))
		for i := range 3 {
			f.disk(i).edit(func(d *disk) { d.perByte = time.Microsecond }) // all deletions take more than a second
		}
		time.Sleep(time.Millisecond)
		calls := map[string]func() error{
			"Put":      func() error { return m.Put(ctx, "other0", "v") },
			"WatchAll": func() error { return readCurrent(ctx, m, "other") },
			"Get": func() error {
				_, _, err := m.Get(ctx, "other0")
				return err
			},
			"All": func() error {
				for _, err := range m.All(ctx, "other") {
					if err != nil {
						return err
					}
				}
				return nil
			},
			"Len": func() error {
				n, err := m.Len(ctx)
				if err == nil && n != others {
					return fmt.Errorf("it counts %d keys", n)
				}
				return err
			},
		}
		var calling sync.WaitGroup
		for name, call := range calls {
			calling.Go(func() {
				for time.Since(expires) < 4*time.Second {
					var err error
					if took := elapsed(func() { err = call() }); took > 400*time.Millisecond || err != nil {
						t.Errorf("%s has taken %v, and returned %v", name, took, err)
					}
					time.Sleep(100 * time.Millisecond)
				}
			})
		}
		calling.Wait()
		if f.copies() != 3*others {
			t.Errorf("%d keys have %d copies", others, f.copies())
		}
	})
}

func TestSweepWaitsForTheDisks(t *testing.T) {
	testsize.Medium(t)
	const keys = 8000
	withDisks(t, 1, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		f.putUntil(0, "k", keys, time.Now().Add(time.Second))
		f.disk(0).hang()
		synctest.Sleep(5 * time.Second)
		if deleted := keys - f.copies(); deleted > keys/2 {
			t.Errorf("%d deletions wait for the disk", deleted)
		}
		f.disk(0).mend()
		synctest.Sleep(time.Second)
		if f.copies() > 0 {
			t.Errorf("%d keys are left", f.copies())
		}
	})
}

func TestSweepKeepsPaceWithAFarFollowerAndOutlastsIt(t *testing.T) {
	testsize.Medium(t)
	const keys = 12_000
	withFleet(t, 3, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		expires := time.Now().Add(time.Second)
		f.putUntil(0, "k", keys, expires)
		f.SetLatency(100*time.Millisecond, 2)
		time.Sleep(time.Until(expires))
		for f.at(0).Stats().Keys > keys/2 && time.Since(expires) < 5*time.Second {
			time.Sleep(20 * time.Millisecond)
			if lag := f.at(2).Stats().Keys - f.at(0).Stats().Keys; lag > keys/3 {
				t.Fatalf("the follower lacks %d deletions", lag)
			}
		}
		f.Partition([]int{2})
		synctest.Sleep(10 * time.Second)
		if left := f.at(0).Stats().Keys + f.at(1).Stats().Keys; left > 0 {
			t.Errorf("%d copies are left", left)
		}
	})
}

// The writers have more keys in flight than the sweep may.
func TestExpiryKeepsUpWithWriters(t *testing.T) {
	testsize.Medium(t)
	const writers, keys = 3, 20_000
	withCluster(t, hearsaytest.Options{Nodes: 2, Latency: 100 * time.Millisecond}, shard.Options[string]{TTL: time.Millisecond},
		func(t *testing.T, f *fleet) {
			together(numbers(writers), func(i int) {
				if err := f.at(0).PutAll(t.Context(), numbered(fmt.Sprint(i, "/"), keys, "v")); err != nil {
					t.Error(err)
				}
			})
			if left := f.at(0).Stats().Keys; left > writers*keys/4 {
				t.Errorf("%d of %d keys are left", left, writers*keys)
			}
		})
}
