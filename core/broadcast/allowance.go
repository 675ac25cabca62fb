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
	earned   int64  // bytes, by the last sample of the rate
	measured effect.Timer
}

const (
	// allowanceFirst takes 8 s on the narrowest link that is supported, which has 32 kbit/s for each member.
	allowanceFirst = 32 << 10
	// allowanceTime is for how long the allowance keeps a link busy, and for how long a sample counts.
	allowanceTime = 10 * time.Second
	// sampleMin is the least time over which acks count, since a traffic shaper lets its first bytes pass at once.
	sampleMin = 50 * time.Millisecond
	// copiesMax bounds the copies of a message that are taken to share a link. With more, the allowance could not grow on a long route.
	copiesMax = 8
)

// onChunkAcked samples the delivery rate since the oldest message that is still spreading was published.
func (rc *receipts) onChunkAcked(now member.Time, p *piece) {
	if p.kind != relayPiece || p.passesOn() || len(rc.spreading) == 0 {
		return
	}
	a, oldest := &rc.allowance, rc.spreading[0]
	a.acked += uint64(p.bytes)
	took := max(now.Sub(oldest.published), sampleMin)
	copies := int64(min(max(rc.others(), 1), copiesMax))
	a.earned = int64(a.acked-oldest.ackedBefore) * allowanceTime.Milliseconds() / took.Milliseconds() / copies
	a.measured.Start(now, allowanceTime)
}

// exceedsAllowance reports whether a further large message should wait. It need not if the network is broken rather than slow.
func (rc *receipts) exceedsAllowance(now member.Time) bool {
	allowed := int64(allowanceFirst)
	if a := &rc.allowance; a.measured.Running(now) {
		allowed = max(allowed, a.earned)
	}
	if int64(rc.own.spreading) < allowed {
		return false
	}
	began := rc.spreading[0].published
	return now.Sub(began) < spreadMax || max(rc.links.pace.last, rc.cfg.Congestion.NewestAnswered()) > began
}
