package pacing

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// Allowance bounds the large messages of this node that have not reached most members, so that they do not grow old in the
// buffers of streams. It follows the delivery rate, and applies only to a link that has shown itself to be narrow.
// It is never less than allowanceMin, and its measurements expire, so a link that has recovered is not held back.
type Allowance struct {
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
	// growthMax is how many bytes an acknowledged one earns at most, since a traffic shaper lets its first bytes pass at once.
	growthMax = 8
	// copiesMax bounds the copies of a message that are taken to share a link. With more, the allowance could not grow on a long route.
	copiesMax = 8
)

// Acked returns how many bytes were acknowledged so far. It is the starting point for a sample.
func (a *Allowance) Acked() uint64 { return a.acked }

// OnAck adds the bytes of a chunk, and samples the delivery rate over the time that the oldest message in flight has
// taken, which must be at least a millisecond. ackedBefore is what Acked returned when that message was published.
func (a *Allowance) OnAck(now member.Time, bytes int, ackedBefore uint64, took time.Duration, receivers int) {
	if !a.measured.Running(now) {
		a.resumed = a.acked
	}
	a.acked += uint64(bytes)
	copies := int64(min(max(receivers, 1), copiesMax))
	a.earned = int64(a.acked-ackedBefore) * allowanceTime.Milliseconds() / took.Milliseconds() / copies
	a.earned = min(a.earned, growthMax*int64(a.acked-a.resumed))
	a.measured.Start(now, allowanceTime)
}

// OnNarrow records a sign that the link is narrow.
func (a *Allowance) OnNarrow(now member.Time) { a.narrow.Start(now, allowanceTime) }

// Narrow reports whether there was such a sign lately.
func (a *Allowance) Narrow(now member.Time) bool { return a.narrow.Running(now) }

// Bytes returns how much may be in flight on a narrow link.
func (a *Allowance) Bytes(now member.Time) int64 {
	if a.measured.Running(now) {
		return max(allowanceMin, a.earned)
	}
	return allowanceMin
}
