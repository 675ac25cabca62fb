package broadcast

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// allowance bounds the large messages of this node that have not reached most members. Members keep a message for only a
// minute, and one burst can be more than a link carries in that time. So publishers begin with a small allowance, as in
// slow start, and from the first ack on it follows the delivery rate.
type allowance struct {
	acked    uint64 // bytes of this node's chunks, so far
	resumed  uint64 // acked, after the last idle time
	earned   int64  // bytes, by the last sample of the rate
	measured effect.Timer
}

const (
	// allowanceFirst takes 8 s on the narrowest link that is supported, which has 32 kbit/s for each member.
	allowanceFirst = 32 << 10
	// allowanceTime is for how long the allowance keeps a link busy, and for how long a sample counts.
	allowanceTime = 10 * time.Second
	// Calls whose deadline is near get allowanceUrgent for measuringTime. A long route has not been measured by then, however wide it is.
	allowanceUrgent = 4 * allowanceFirst
	measuringTime   = time.Second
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
}

// exceedsAllowance reports whether a further large message should wait. first is the allowance while the link is being measured.
// If nothing is answered, the network may be broken rather than slow, and a message is taken now and then.
func (rc *receipts) exceedsAllowance(now member.Time, first int64) bool {
	if len(rc.spreading) == 0 {
		return false
	}
	began, last := rc.spreading[0].published, rc.spreading[len(rc.spreading)-1].published
	allowed := int64(allowanceFirst)
	if a := &rc.allowance; a.measured.Running(now) {
		allowed = max(allowed, a.earned)
	} else if now.Sub(began) < measuringTime {
		allowed = first
	}
	answered := max(rc.links.pace.last, rc.cfg.Congestion.NewestAnswered()) > began
	return int64(rc.own.spreading) >= allowed && (answered || now.Sub(last) < spreadMax)
}
