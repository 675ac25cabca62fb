package congestion

import (
	"math/bits"
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// burst finds a queue that is too short to make answers late, and long enough for the timeouts of a LAN. A node makes one
// itself when it sends to all its peers at once over a narrow link. Each copy would wait in the same queue, and lengthen it.
type burst struct {
	answers  uint32        // so far; it may wrap around
	answered member.Time   // when the last answer came, from any peer
	sent     member.Time   // when that was asked for
	newest   member.Time   // the latest time at which a datagram was sent that has been answered
	queued   time.Duration // how much longer it took than the shortest one of its peer; at most slack
	usual    time.Duration // the moving average of that
	lasting  time.Duration // the same over some dozens
	least    time.Duration // about the shortest of some dozens; jitter leaves it small

	slowFrame effect.Timer // see OnProgress
	passed    member.Time  // when an answer has last passed no queue while that ran; 0: none has

	silent member.Time // when the first datagram was sent that has timed out since the last answer
	probes int         // resends since then
}

// noteAnswer notes the answer to a datagram that was sent at a time.
func (b *burst) noteAnswer(now, sent member.Time) {
	b.answers++
	b.answered, b.sent, b.newest, b.probes = now, sent, max(b.newest, sent), 0
}

// noteWait notes how long an answer has waited in queues. A stall may be the peer's own, so it is not usual.
func (b *burst) noteWait(queued time.Duration, stall, exact bool) {
	b.queued = min(max(queued, 0), slack)
	if b.queued < queueSign {
		b.passed = b.answered
	}
	if !stall {
		b.usual += (b.queued - b.usual) / 8
		b.lasting += (b.queued - b.lasting) / 32
	}
	if exact { // answers to copies count only if they are slow, so they would hide the jitter
		b.least += (b.queued - b.least) / 32
	}
	b.least = min(b.least, b.queued)
}

// longest returns how long the queue of a link gets when several nodes send at once; 0 if answers usually do not wait.
func (b *burst) longest() time.Duration {
	if b.usual < waitMin {
		return 0
	}
	return 8 * b.usual
}

// timeout returns how long an answer may take that passes the same queue as the last one.
func (b *burst) timeout(p *path) time.Duration { return p.shortest + 2*b.queued }

// queueSign is how long all answers must have waited to show that a short queue stands.
const queueSign = 10 * time.Millisecond

// queuing reports whether a short queue stands.
func (c *Control) queuing(now member.Time) bool {
	return c.burst.least >= queueSign && now.Sub(c.burst.answered) < c.cfg.Period
}

// shortQueueStands is queuing without the waits that jitter explains.
func (c *Control) shortQueueStands(now member.Time) bool { return c.queuing(now) && !c.jitters() }

// Unqueued reports whether the last answer is recent, and has passed no queue.
func (c *Control) Unqueued(now member.Time) bool {
	return c.burst.queued < queueSign && now.Sub(c.burst.answered) < c.periods(2)
}

// steady reports whether all answers wait about equally long, as behind a full queue. Under jitter, a few of them do so by chance.
func (b *burst) steady() bool { return 3*b.least >= 2*max(b.usual, b.lasting) }

// jitters reports whether the waits of answers are more likely the jitter of their route than a full queue: they
// vary much, and the route itself takes a quarter of a round trip or more.
func (c *Control) jitters() bool { return !c.burst.steady() && 4*c.burst.usual < 3*c.overall.Mean }

// Premature reports whether it is too early to take a datagram for lost, although its timeout has passed. If no peer has
// answered since it was sent, a queue is more likely than the loss of all. So only a few datagrams are sent again, to
// probe the paths as in QUIC (RFC 9002 section 6.2.4), until the answers would be late. Nor is a datagram lost while answers
// to earlier ones keep coming out of a queue, and none has overtaken it, as in RACK (RFC 8985).
func (c *Control) Premature(now, sent member.Time, timeout time.Duration) bool {
	b := &c.burst
	if b.answered > sent {
		return b.newest < sent && b.queued >= queueSign && now.Sub(b.answered) < timeout
	}
	if b.probes == 0 {
		b.silent = sent
	}
	silence := now.Sub(b.silent)
	if silence < timeout+slack && b.probes > bits.Len64(uint64(silence/max(timeout, 1))) {
		return true
	}
	b.probes++
	return false
}
