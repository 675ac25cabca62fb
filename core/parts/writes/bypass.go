package writes

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core/facts"
	"github.com/hearsay-gossip/hearsay/member"
)

// bypass lets a trickle of small writes overtake the long backlog that a burst has left. They are sent again in their turn.
// Members that show such a write say that they are stale until the backlog has arrived, so nothing overtakes a short backlog.
// Nor does anything overtake while writes keep coming at the pace of the link, since the wait is what slows those clients down.
type bypass struct {
	tail      backlog     // the newest writes that have not overtaken yet, if they are few and began after a pause
	lastWrite member.Time // when
	inBurst   bool        // there were too many writes since the last pause

	began     member.Time // of the backlog
	sent      int64       // bytes since then
	written   int         // bytes since the last review
	allowance int         // bytes that may overtake until the next one
	used      bool        // some write has overtaken this backlog
}

const (
	// burstPause ends a burst. The batches of an import follow each other more closely.
	burstPause = 100 * time.Millisecond
	// A trickle has at most a trickleShare-th of what the link carries, and at most burstMax in a review.
	trickleShare = 4
	// bypassReviews is for how many reviews a backlog must have writes left. A member lets an early write wait for so long anyway.
	bypassReviews = 3
)

func (b *bypass) onWrite(now member.Time, e *facts.Entry) {
	continues := b.inBurst && now.Sub(b.lastWrite) < burstPause
	b.inBurst = continues || b.tail.bytes+sizeOf(e) > burstMax
	b.lastWrite = now
	b.written += sizeOf(e)
	if b.inBurst {
		b.tail = backlog{}
		return
	}
	b.tail.add(e)
}

// review sets the allowance, for a backlog of some bytes.
func (b *bypass) review(now member.Time, waiting int) {
	pace := b.sent * reviewEvery.Milliseconds() / now.Sub(b.began).Milliseconds()
	trickle := int(min(max(pace/trickleShare, windowMin), burstMax))
	isLong := int64(waiting) > max(bypassReviews*pace, burstMax)
	b.allowance = 0
	if b.written <= trickle && (isLong || b.used) {
		b.allowance = trickle
		b.inBurst = false
	}
	if b.tail.bytes > trickle {
		b.tail = backlog{}
	}
	b.written = 0
}

// isDue reports whether the tail may overtake now.
func (b *bypass) isDue() bool { return b.tail.bytes > 0 && b.tail.bytes <= b.allowance }

// take removes the tail, and returns it.
func (b *bypass) take() backlog {
	tail := b.tail
	b.tail = backlog{}
	b.allowance -= tail.bytes
	b.used = true
	return tail
}
