package shard

import (
	"maps"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// upkeepInterval is how long an expired key may keep its memory. Reads never see it. Each sweep of a shard visits all its keys.
	upkeepInterval = 5 * time.Second
	// receiptLife exceeds callTimeout by far, since the clocks of members may differ.
	receiptLife = 10 * time.Minute
	// While a member may be behind a partition, old receipts stay, because the join at the end of the partition needs them.
	// A shard that has more than receiptsKept removes them all the same.
	receiptsKept = 4096
	// freezeLimit is about the shortest silence after which a member is suspected. A false alarm costs one claim.
	freezeLimit = time.Second
	// stallPatience is longer than it takes to detect a crash, and than a request that hangs takes to fail.
	stallPatience = requestTimeout + 2*upkeepInterval
)

// obstacle is the last failure of a request to a peer.
type obstacle struct {
	peer member.NodeID
	err  error
}

// maintain removes what has expired, and warns if shards stop moving, until the map is closed.
func (h *host) maintain() {
	moving, since := 0, time.Now()
	for sleep(h.ctx, upkeepInterval); h.ctx.Err() == nil; sleep(h.ctx, upkeepInterval) {
		mayBeSplit := len(h.node.Freshness().Missing) > 0
		for _, s := range h.shards {
			h.sweep(s, mayBeSplit)
		}
		h.noteOtherSide()
		h.mu.Lock()
		h.refresh() // no event marks the end of unlistedPatience
		maps.DeleteFunc(h.snapshots, func(_ uint64, s *snapshot) bool { return time.Since(s.used) > requestTimeout })
		h.mu.Unlock()

		if now := h.stats().Moving; now != moving || now == 0 {
			moving, since = now, time.Now()
		} else if time.Since(since) >= stallPatience {
			h.warnOfStall()
			since = time.Now()
		}
	}
}

func (h *host) warnOfStall() {
	stats := h.stats()
	attrs := []any{"moving", stats.Moving, "unavailable", stats.Unavailable}
	h.mu.Lock()
	last := h.obstacle
	h.obstacle = obstacle{}
	h.mu.Unlock()
	if err := h.waitsFor(); err != nil {
		attrs = append(attrs, "err", err)
	} else if m, listed := h.node.LookupID(last.peer); listed {
		attrs = append(attrs, "peer", m.Name, "err", last.err)
	}
	h.log.Warn("map does not settle", attrs...)
}

func (h *host) sweep(s *shard, mayBeSplit bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	now := nowMicros()
	if !mayBeSplit || len(s.receipts) > receiptsKept {
		maps.DeleteFunc(s.receipts, func(_ uint64, r receipt) bool { return r.written+uint64(receiptLife.Microseconds()) < now })
	}
	if s.lead == nil || s.expiry == 0 || s.expiry > now {
		return
	}
	s.expiry = 0
	for key := range s.records {
		s.noteExpiry(h.expire(s, key, now))
	}
}

// watchSelf notices pauses of the process, and closes the map when the node has left.
func (h *host) watchSelf() {
	for ; h.ctx.Err() == nil; sleep(h.ctx, freezeLimit/4) {
		if h.node.Self().State == member.Left {
			h.stop()
		}
		h.mu.Lock()
		h.noteAwake()
		h.mu.Unlock()
	}
}

// noteAwake gives up all shards after a pause of the process, since others may have taken them over. The caller holds mu.
func (h *host) noteAwake() {
	now := time.Now()
	if now.Sub(h.awake) > freezeLimit {
		for _, s := range h.shards {
			h.resign(s)
		}
	}
	h.awake = now
}
