package apitest

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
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
