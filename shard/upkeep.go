package shard

import (
	"maps"
	"time"
)

const (
	// upkeepInterval is how long an expired key may keep its memory. Reads never see it. Each sweep of a shard visits all its keys.
	upkeepInterval = 5 * time.Second
	// receiptLife exceeds callTimeout by far, since the clocks of members may differ.
	receiptLife = 10 * time.Minute
)

// maintain removes what has expired, until the map is closed.
func (h *host) maintain() {
	for sleep(h.ctx, upkeepInterval); h.ctx.Err() == nil; sleep(h.ctx, upkeepInterval) {
		for _, s := range h.shards {
			h.sweep(s)
		}
		h.mu.Lock()
		h.refresh() // no event marks the end of unlistedPatience
		maps.DeleteFunc(h.snapshots, func(_ uint64, s *snapshot) bool { return time.Since(s.used) > requestTimeout })
		h.mu.Unlock()
	}
}

func (h *host) sweep(s *shard) {
	h.mu.Lock()
	defer h.mu.Unlock()
	now := nowMicros()
	maps.DeleteFunc(s.receipts, func(_ uint64, r receipt) bool { return r.written+uint64(receiptLife.Microseconds()) < now })
	if s.lead == nil || s.expiry == 0 || s.expiry > now {
		return
	}
	s.expiry = 0
	for key := range s.records {
		s.noteExpiry(h.expire(s, key, now))
	}
}
