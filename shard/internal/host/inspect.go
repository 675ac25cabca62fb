package host

import (
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// Keys yields the keys that this member owns.
func (h *Host) Keys(yield func(string) bool) {
	for _, s := range h.shards {
		owned := replica.New()
		s.locked(func() {
			if s.lead != nil && !s.lead.isWaiting && h.ctx.Err() == nil {
				owned = s.copy.Clone()
			}
		})
		now := message.Now()
		for item := range owned.Items {
			if key, record := item.Split(); record.Unexpired(now) != "" && !yield(strings.Clone(key)) {
				return
			}
		}
	}
}

// Stats returns the present numbers.
func (h *Host) Stats() hearsay.ShardStats {
	stats := hearsay.ShardStats{
		Name: h.cfg.Name, Bytes: h.bytes.Load(), MaxBytes: h.cfg.MaxBytes,
		Lost: h.lost.Load(), Merges: h.merges.Load(), Evictions: h.evictions.Load(),
	}
	h.eachShard(func(s *shard) {
		stats.Keys += s.copy.Len()
		if !s.isSettled() {
			stats.Moving++
		}
		if s.lead != nil && !s.complete {
			stats.Unavailable++
		}
		if s.lead != nil && h.cfg.Copies > 1 && s.view.InOneZone(s.index) {
			stats.InOneZone++
		}
	})
	for _, absent := range h.ledger.absent() {
		if stats.Unavailable > 0 && absent.IsAwaited() {
			stats.Awaited = append(stats.Awaited, absent.Name)
		}
	}
	slices.Sort(stats.Awaited)
	if h.disk != nil {
		stats.DiskBytes = h.disk.Size()
		if _, err := h.disk.Health(); err != nil {
			stats.DiskProblem = err.Error()
		}
	}
	return stats
}

// nameOf returns the name of a member, or its ID if the node does not list it.
func (h *Host) nameOf(id member.NodeID) string {
	if m, listed := h.node.LookupID(id); listed {
		return m.Name
	}
	return id.Short()
}

// PretendPause makes the member believe that its process has not run for some time. It is for tests.
func (h *Host) PretendPause(d time.Duration) { h.awake.Store(int64(time.Since(h.started) - d)) }

// Writers returns the length of the longest vector. It is for tests.
func (h *Host) Writers() (most int) {
	h.eachShard(func(s *shard) { most = max(most, len(s.copy.Seen)) })
	return most
}
