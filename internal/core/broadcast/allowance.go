package broadcast

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// narrowAfter is how long a message takes on a narrow link, beyond the round trips of a new connection.
const narrowAfter = 2 * time.Second

// onChunkAcked samples the delivery rate since the oldest message that is still spreading was published.
func (rc *receipts) onChunkAcked(now member.Time, p *piece) {
	if p.Item.kind != relayPiece || p.Item.passesOn() || len(rc.spreading) == 0 {
		return
	}
	a, oldest := &rc.allowance, rc.spreading[0]
	took := max(now.Sub(oldest.published), time.Millisecond)
	a.OnAck(now, p.Bytes(), oldest.ackedBefore, took, rc.others())
	if rc.tookLong(took) {
		a.OnNarrow(now)
		rc.window.owed.OnOverload(now)
	}
}

// tookLong reports whether the length of the route does not explain the time that a message has been under way.
func (rc *receipts) tookLong(took time.Duration) bool {
	const trips = 4 // of TCP, TLS, the chunk and its next hop
	return took >= narrowAfter+trips*min(rc.cfg.Congestion.Delays.Overall().Mean, rc.cfg.Timing.RTOStart)
}

// exceedsAllowance reports whether a further large message should wait. If nothing is answered, the network may be broken rather than slow.
//
// There is no slow start as in TCP. It would fail calls with short deadlines on fast, idle links, and messages would
// still be lost when many nodes begin a burst at once.
func (rc *receipts) exceedsAllowance(now member.Time) bool {
	if len(rc.spreading) == 0 {
		return false
	}
	a, began := &rc.allowance, rc.spreading[0].published
	answered := max(rc.links.pace.Last(), rc.cfg.Congestion.Losses.NewestAnswered()) > began
	narrow := a.Narrow(now) || (answered && rc.tookLong(now.Sub(began)))
	return narrow && int64(rc.own.spreading) >= a.Bytes(now)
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
			rc.allowance.OnNarrow(now)
		}
		rc.endSpreading(t)
	}
}

// hasStalled reports whether the acks for a message have stopped, and no queue explains that.
func (rc *receipts) hasStalled(now member.Time, t *tally) bool {
	progress, patience := max(t.published, rc.links.pace.Last()), narrowAfter // its chunks may wait behind any others
	if t.released && t.acked != 0 {
		progress, patience = t.acked, min(rc.links.pace.Limit(), narrowAfter)
	}
	return now.Sub(progress) >= patience && rc.cfg.Congestion.Delays.Unqueued(now)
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
