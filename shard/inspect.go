package shard

import (
	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

func (h *host) ownedKeys(s *shard) (keys []string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if s.lead == nil || h.ctx.Err() != nil {
		return nil
	}
	now := nowMicros()
	for key, r := range s.records {
		if r.unexpired(now) != "" {
			keys = append(keys, key)
		}
	}
	return keys
}

func (h *host) locate(key string) (ids []member.NodeID) {
	s := h.shardOf(key)
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, run := range h.layout.homes[s.index] {
		ids = append(ids, h.layout.cards[run].ID)
	}
	return ids
}

func (h *host) stats() hearsay.ShardStats {
	h.mu.Lock()
	defer h.mu.Unlock()
	stats := hearsay.ShardStats{Name: h.name, Bytes: h.bytes, MaxBytes: h.opts.bytesMax, Lost: h.lost, Merges: h.merges}
	for _, s := range h.shards {
		stats.Keys += len(s.records)
		if !s.isSettled() {
			stats.Moving++
		}
		if s.lead != nil && !s.complete {
			stats.Unavailable++
		}
	}
	return stats
}
