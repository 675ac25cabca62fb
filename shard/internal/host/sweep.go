package host

import (
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/pace"
)

// Reads leave expired keys out, so their deletion only frees memory and informs watchers. Deletions share the connections and the disks
// with all calls, which would wait behind a long queue of them. So a sweep goes in steps, and a shard takes its next step when the last one
// is committed and has reached all followers. Once a second, the commit is enough, so that a slow follower cannot stop the sweep.

const (
	// sweepKeys is how many keys all shards of a member delete in one step. It is a quarter of what a DeleteAll has in flight, since all
	// owners sweep at the same time. A larger step would delay calls more, and a smaller one would need more round trips.
	sweepKeys = 1024
	// sweepShardKeys bounds the step of one shard, during which that serves nobody.
	sweepShardKeys = 256
)

// beginSweep takes the first step for the keys that have expired by now, and leaves any others to [Host.keepSweeping].
func (h *Host) beginSweep() {
	now := message.Now()
	if _, isDone := h.sweep(now, false); !isDone {
		select {
		case h.unswept <- now:
		default: // the next second takes its place
		}
	}
}

// keepSweeping finishes the sweeps that need more than one step, until the map is closed.
func (h *Host) keepSweeping() {
	for {
		select {
		case began := <-h.unswept:
			h.finishSweep(began)
		case <-h.ctx.Done():
			return
		}
	}
}

// finishSweep deletes the keys that had expired at some time. It gives way to a later sweep, so that a shard which commits nothing does
// not hold up the others.
func (h *Host) finishSweep(began uint64) {
	var pause pace.Backoff
	for h.ctx.Err() == nil && len(h.unswept) == 0 {
		pause.Wait(h.ctx, nil)
		h.noteAwake()
		hasDeleted, isDone := h.sweep(began, true)
		if isDone {
			return
		}
		if hasDeleted {
			pause = 0
		}
	}
}

// sweep takes a step in each shard that is ready for one; see [replication.Primary.Sweep].
func (h *Host) sweep(now uint64, awaitsAll bool) (hasDeleted, isDone bool) {
	shards := max(1, len(h.view.Load().owns))
	limit := min(max(1, sweepKeys/shards), sweepShardKeys)
	isDone = true
	h.eachShard(func(s *shard) {
		if s.server == nil || s.Primary().IsWaiting() {
			return
		}
		if s.Primary().Sweep(now, limit, awaitsAll) {
			hasDeleted = true
		}
		if _, hasMore := s.Copy().Expired(now); hasMore {
			isDone = false
		}
	})
	return hasDeleted, isDone
}

// sweepForWrite deletes one expired key ahead of a write. A shard with expired keys thus gains no keys, however far its writers outpace
// the sweep.
func (v *server) sweepForWrite(now uint64) { v.primary.Expire(now, 1) }
