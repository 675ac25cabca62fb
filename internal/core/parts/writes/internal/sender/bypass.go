package sender

import (
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/member"
)

// bypass lets occasional small writes skip the long backlog that a burst has left, so that they need not wait for an import.
//
// Invariants:
//   - A write that skips the backlog also keeps its place, and is sent again in its turn.
//   - At most burstMax bytes skip the backlog between two reviews.
//   - Skipping never begins for a short backlog, because members that apply a write early are stale until the rest arrives.
//   - Nothing skips while writes keep coming at the pace of the link, because the wait is what slows those clients down.
type bypass struct {
	tail      backlog     // the newest writes that have not overtaken yet, if they are few and began after a pause
	lastWrite member.Time // when the newest write was made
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

// newBypass returns the bypass for a backlog that a burst has just begun.
func newBypass(now member.Time) bypass { return bypass{began: now, lastWrite: now, inBurst: true} }

// onSent notes a batch that has left the backlog in its turn.
func (b *bypass) onSent(bytes int) { b.sent += int64(bytes) }

// onWrite notes a write that has joined the backlog.
func (b *bypass) onWrite(now member.Time, e *facts.Entry) {
	continues := b.inBurst && now.Sub(b.lastWrite) < burstPause
	b.inBurst = continues || b.tail.bytes+SizeOf(e) > burstMax
	b.lastWrite = now
	b.written += SizeOf(e)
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

// aclRecordsMax bounds the ACL records that skip a backlog at one review. A larger number is an import itself.
const aclRecordsMax = 16

// newestACLRecords returns the ACL records whose write numbers are above after, newest first.
// They skip any backlog, because revoking a token must not wait for an import.
func newestACLRecords(waiting []*facts.Entry, after uint64) (records []*facts.Entry) {
	for _, e := range slices.Backward(waiting) {
		if e.Dot().Seq <= after || len(records) == aclRecordsMax {
			break
		}
		if strings.HasPrefix(e.Key(), facts.InternalPrefix) {
			records = append(records, e)
		}
	}
	return records
}
