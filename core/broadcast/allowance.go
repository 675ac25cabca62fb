package broadcast

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// allowance bounds the large messages of this node that have not reached most members, so that they do not grow old in the
// buffers of streams. It follows the delivery rate, and applies only to a link that has shown itself to be narrow.
type allowance struct {
	acked    uint64 // bytes of this node's chunks, so far
	resumed  uint64 // acked, after the last idle time
	earned   int64  // bytes, by the last sample of the rate
	measured effect.Timer
	narrow   effect.Timer // a sample has lately taken long
}

const (
	// allowanceMin takes 8 s on the narrowest link that is supported, which has 32 kbit/s for each member.
	allowanceMin = 32 << 10
	// allowanceTime is for how long the allowance keeps a link busy, and for how long a sample counts.
	allowanceTime = 10 * time.Second
	// narrowAfter is how long a message takes on a narrow link, beyond the round trips of a new connection.
	narrowAfter = 2 * time.Second
	// growthMax is how many bytes an acknowledged one earns at most, since a traffic shaper lets its first bytes pass at once.
	growthMax = 8
	// copiesMax bounds the copies of a message that are taken to share a link. With more, the allowance could not grow on a long route.
	copiesMax = 8
)

// onChunkAcked samples the delivery rate since the oldest message that is still spreading was published.
func (rc *receipts) onChunkAcked(now member.Time, p *piece) {
	if p.kind != relayPiece || p.passesOn() || len(rc.spreading) == 0 {
		return
	}
	a, oldest := &rc.allowance, rc.spreading[0]
	if !a.measured.Running(now) {
		a.resumed = a.acked
	}
	a.acked += uint64(p.bytes)
	took := max(now.Sub(oldest.published), time.Millisecond)
	copies := int64(min(max(rc.others(), 1), copiesMax))
	a.earned = int64(a.acked-oldest.ackedBefore) * allowanceTime.Milliseconds() / took.Milliseconds() / copies
	a.earned = min(a.earned, growthMax*int64(a.acked-a.resumed))
	a.measured.Start(now, allowanceTime)
	if rc.tookLong(took) {
		a.narrow.Start(now, allowanceTime)
		rc.window.owed.overloaded = now
	}
}

// tookLong reports whether the length of the route does not explain the time that a message has been under way.
func (rc *receipts) tookLong(took time.Duration) bool {
	const trips = 4 // of TCP, TLS, the chunk and its next hop
	return took >= narrowAfter+trips*min(rc.cfg.Congestion.Overall().Mean, rc.cfg.Timing.RTOStart)
}

// exceedsAllowance reports whether a further large message should wait. If nothing is answered, the network may be broken rather than slow.
func (rc *receipts) exceedsAllowance(now member.Time) bool {
	if len(rc.spreading) == 0 {
		return false
	}
	a, began := &rc.allowance, rc.spreading[0].published
	allowed := int64(allowanceMin)
	if a.measured.Running(now) {
		allowed = max(allowed, a.earned)
	}
	answered := max(rc.links.pace.last, rc.cfg.Congestion.NewestAnswered()) > began
	narrow := a.narrow.Running(now) || (answered && rc.tookLong(now.Sub(began)))
	return narrow && int64(rc.own.spreading) >= allowed
}

// tick takes the messages that have stalled out of those that are spreading, as a lost packet leaves the bytes in flight
// (RFC 9002 section 2). Such a message waits for a member that has failed, and takes nothing of the link.
func (rc *receipts) tick(now member.Time) {
	if !rc.look.Due(now) {
		return
	}
	rc.look.Start(now, queueLook)
	for len(rc.spreading) > 0 && rc.hasStalled(now, rc.spreading[0]) {
		t := rc.spreading[0]
		if now.Sub(t.published) >= narrowAfter { // fair queuing hides a queue from probes, so the link may be narrow after all
			rc.allowance.narrow.Start(now, allowanceTime)
		}
		rc.endSpreading(t)
	}
}

// hasStalled reports whether the acks for a message have stopped, and no queue explains that.
func (rc *receipts) hasStalled(now member.Time, t *tally) bool {
	progress, patience := max(t.published, rc.links.pace.last), narrowAfter // its chunks may wait behind any others
	if t.released && t.acked != 0 {
		progress, patience = t.acked, min(rc.links.pace.limit(), narrowAfter)
	}
	return now.Sub(progress) >= patience && rc.cfg.Congestion.Unqueued(now)
}

// onSpread ends the spreading of a message, and of the earlier ones that are no larger. Streams keep their order, so
// those no longer wait for the link, and only their acks were lost.
func (rc *receipts) onSpread(t *tally) {
	if 2*t.reached > t.live {
		for i := slices.Index(rc.spreading, t) - 1; i >= 0; i-- {
			if earlier := rc.spreading[i]; wire.Chunks(earlier.bytes) <= wire.Chunks(t.bytes) {
				rc.endSpreading(earlier)
			}
		}
	}
	rc.endSpreading(t)
}

func (rc *receipts) endSpreading(t *tally) {
	if i := slices.Index(rc.spreading, t); i >= 0 {
		rc.spreading = slices.Delete(rc.spreading, i, i+1)
		rc.own.spreading -= t.bytes
	}
	if len(rc.spreading) == 0 {
		rc.look.Stop()
	}
}
