package store

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/diskspace"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// The disk is nearly full, so that a few records are enough to make the files look too large.
func TestFilesThatConsistOfDeduplicationRecordsAreCompactedOnlyWhenThoseAreDropped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWatchful(t, 1)
		w.cfg.Space = func(string) diskspace.Space { return diskspace.Space{Total: 1 << 30, Free: 200 << 20} }
		now := uint64(time.Now().UnixMicro())
		for session := range uint64(pressingSlack / 16) {
			dot := replica.Dot{Writer: 2, N: session + 1}
			w.copies[0].Apply(replica.Change{Session: 10 + session, Dedup: replica.Dedup{Dot: dot, Seq: 1, Written: now}, Item: replica.ItemOf("k", "")})
		}
		w.compact()
		isCompacted := func() bool {
			before := w.disk.Names()
			time.Sleep(countInterval)
			w.compactIfDue()
			w.compacting.Wait()
			return !slices.Equal(before, w.disk.Names())
		}
		if w.Size() <= pressingSlack || isCompacted() {
			t.Errorf("files of %d bytes are too small for this test, or were compacted twice", w.Size())
		}
		w.copies[0].DropDedups(now + 1)
		if !isCompacted() {
			t.Error("the files keep records that have been dropped")
		}
	})
}
