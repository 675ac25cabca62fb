package shard_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/shard"
)

// putBriefly makes a write that its caller gives up.
func (f *fleet) putBriefly(i int, key, value string, patience time.Duration) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), patience)
	defer cancel()
	wantError(f.t, f.at(i).Put(ctx, key, value), context.DeadlineExceeded, true)
}

func TestLateResponseFreesTheClientSession(t *testing.T) {
	withFleet(t, 2, shard.Options[string]{}, func(t *testing.T, f *fleet) {
		key := f.keyAt(0)
		f.SetLatency(10 * time.Millisecond)
		for range 50 { // each has its response while the next one waits
			f.putBriefly(1, key, "late", 15*time.Millisecond)
		}
		f.put(1, key, "last")
		synctest.Sleep(time.Second)
		f.expect(0, key, "last")
		if n := f.at(0).Dedups(); n != 2 {
			t.Errorf("the owner has %d deduplication records, want 2", n)
		}
	})
}

func TestWriteWithAnInterruptedAttemptKeepsItsClientSession(t *testing.T) {
	for name, patience := range map[string]time.Duration{
		"the late response is the interruption": 50 * time.Millisecond,
		"a retry gets the late response":        150 * time.Millisecond,
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 2, shard.Options[string]{}, func(t *testing.T, f *fleet) {
				key := f.keyAt(0)
				f.SetLatency(100 * time.Millisecond)
				time.AfterFunc(100*time.Millisecond, func() { // the owner steps down while the write waits for its follower
					f.at(0).PretendPause(2 * time.Second)
					_, _, _ = f.at(0).Get(t.Context(), key) // it only makes the owner look at its clock
				})
				f.putBriefly(0, key, "late", patience)
				synctest.Sleep(5 * time.Second)
				f.put(0, key, "last")
				if n := f.at(0).Dedups(); n != 2 {
					t.Errorf("the owner has %d deduplication records, want one for each write", n)
				}
			})
		})
	}
}
