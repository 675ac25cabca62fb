package api

import (
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
)

// Tombstones are removed within a few minutes. Neither that nor a write concerns the readers of other keys.
func TestAChangeWakesOnlyTheReadersOfItsKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes, ctx := newVirtual(t).cluster(2), t.Context()
		config, jobs := nodes[0].Facts("config"), nodes[1].Facts("jobs")
		done := func(_ any, err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		done(config.Put(ctx, "mode", "dark"))
		done(config.Put(ctx, "size", "1"))
		before := config.Snapshot()
		var woken atomic.Int64
		go func() {
			for now, newer := config.Next(ctx, before); newer; now, newer = config.Next(ctx, now) {
				woken.Add(1)
			}
		}()
		told := make(chan string, 16)
		go func() {
			for c := range config.WatchKey(ctx, "mode") {
				told <- c.Kind.String()
			}
		}()
		for i := range 5 {
			done(jobs.Put(ctx, fmt.Sprint(i), "running"))
			done(jobs.Delete(ctx, fmt.Sprint(i)))
			time.Sleep(time.Minute)
		}
		now := config.Snapshot()
		if now.RevisionBelow("none") == before.RevisionBelow("none") {
			t.Fatal("no tombstone was removed")
		}
		if woken.Load() != 0 || now.RevisionBelow("") != before.RevisionBelow("") {
			t.Errorf("woken %d times, and the revision went from %d to %d", woken.Load(), before.RevisionBelow(""), now.RevisionBelow(""))
		}

		done(nodes[1].Facts("config").Delete(ctx, "mode"))
		time.Sleep(5 * time.Minute)
		if woken.Load() != 1 || config.Snapshot().RevisionBelow("") <= now.RevisionBelow("") {
			t.Errorf("after a deletion: woken %d times, and the revision is %d", woken.Load(), config.Snapshot().RevisionBelow(""))
		}
		var kinds []string
		for len(told) > 0 {
			kinds = append(kinds, <-told)
		}
		if want := []string{"resync", "set", "current", "deleted"}; !slices.Equal(kinds, want) {
			t.Errorf("the watch of a key has %q, want %q", kinds, want)
		}
	})
}

// Readers begin and end their waits while single writes and batches of any size arrive.
func TestNoReaderSleepsThroughAChangeOfItsKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		facts, ctx := newVirtual(t).cluster(1)[0].Facts(""), t.Context()
		var seen [2][20]atomic.Value
		for i := range seen[0] {
			key := fmt.Sprint("k", i) // k1 is a prefix of others, too
			note := func(at *atomic.Value, c Change) {
				if c.Fact.Key == key {
					at.Store(c.Fact.Value)
				}
			}
			facts.Handle(ctx, key, func(_ context.Context, c Change) { note(&seen[0][i], c) })
			go func() {
				for c := range facts.WatchKey(ctx, key) {
					note(&seen[1][i], c)
				}
			}()
		}
		for round := range 60 {
			var writes []FactWrite
			for n := range round { // most of a large batch is for nobody
				writes = append(writes, FactWrite{Key: fmt.Sprint("a", n), Value: fmt.Sprint(round)})
			}
			i := round % len(seen[0])
			for _, value := range []string{"first", fmt.Sprint(round)} {
				if _, _, err := facts.PutAll(ctx, append(writes, FactWrite{Key: fmt.Sprint("k", i), Value: value})); err != nil {
					t.Fatal(err)
				}
				writes = nil
				if round%2 == 0 {
					synctest.Wait()
					if seen[0][i].Load() != value || seen[1][i].Load() != value {
						t.Fatalf("round %d: the readers have %v and %v", round, seen[0][i].Load(), seen[1][i].Load())
					}
				}
			}
			synctest.Wait()
			if want := fmt.Sprint(round); seen[0][i].Load() != want || seen[1][i].Load() != want {
				t.Fatalf("round %d: at last the readers have %v and %v", round, seen[0][i].Load(), seen[1][i].Load())
			}
		}
	})
}
