package broadcast

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/member"
)

// A node cannot know what its link will carry: the link may narrow, or many nodes may begin at once. So it may accept more
// than passes within Timing.Window. One rule keeps that from being lost: no message expires while an old one is still on its way.
//
// A receiver goes on waiting while old chunks come, or while a queue explains why nothing does. A member that has the
// message keeps it while acks, pulls or digests show that a receiver waits. Limits.WindowBytes bounds the memory as always.

const (
	// keptWindows is for how many times Timing.Window a message is kept at most. In an hour, the narrowest link
	// that is supported carries all that a node may have in flight.
	keptWindows = 60
	// pauseWindows is for how many of them a transfer may stand still at most, or its origin be gone.
	pauseWindows = 3
)

// onUnderWay notes that a message of some age has yet to reach a member, and reports whether that puts off the expiry.
// It does if a queue stands, or the caller knows the transfer to be slow.
func (w *window) onUnderWay(now member.Time, age time.Duration, slow bool) bool {
	if w.cfg.Batched || age < w.cfg.Timing.Window/4 {
		return false
	}
	heldUp := slow || w.awaited.Running(now) || w.cfg.Congestion.Gauge.State(now) != congestion.Open
	if heldUp {
		w.awaited.Start(now, w.cfg.Timing.Window)
	}
	return heldUp
}

// onAwaited is onUnderWay for a broadcast that is kept here, and that a peer lacks. b may be nil.
func (w *window) onAwaited(now member.Time, l *link, b *broadcast) {
	if b != nil && b.kept {
		w.onUnderWay(now, now.Sub(b.born), b.chunked)
		w.owe(now, l, b)
	}
}

// onRepair notes that a pull has brought or fetched a message of some age.
func (w *window) onRepair(now member.Time, age time.Duration) {
	if w.onUnderWay(now, age, age >= w.cfg.Timing.Window*3/4) {
		w.cfg.Congestion.Drains.OnLateRepair(now)
	}
}

// expiry returns until when a broadcast is kept that was published at a time.
func (w *window) expiry(born member.Time) member.Time {
	usual := w.cfg.Timing.Window
	return min(max(born.Add(usual), w.awaited.End()), born.Add(keptWindows*usual))
}

// awaits reports whether this node goes on waiting for broadcasts of an origin that it has known of since a time.
func (rp *repairs) awaits(now member.Time, o *origin, since member.Time) bool {
	if o.repair == nil { // an earlier mark was the last
		return false
	}
	if rp.liveOrigin(o) == nil {
		gone := rp.cfg.Timing.Window
		if rp.cfg.Congestion.Gauge.State(now) != congestion.Open { // a full link may have hidden its answers
			gone *= pauseWindows
		}
		return now < rp.window.expiry(since) && now.Sub(max(since, o.repair.live)) < gone
	}
	o.repair.live = now
	if rp.cfg.Congestion.Gauge.State(now) >= congestion.Delayed {
		rp.window.onUnderWay(now, now.Sub(since), false)
	}
	until := rp.window.expiry(since)
	if o.repair.offer.Running(now) { // that is no progress, or the two would keep each other waiting
		until = until.Add((pauseWindows - 1) * rp.cfg.Timing.Window)
	}
	return now < until
}
