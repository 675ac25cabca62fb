package facts

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// loading is the time in which a node that has started without facts gets those of a peer. It ends
// when the context roots of the two are equal. They may never be equal while members write, so it
// also ends when a large answer is complete, or when no more ranges arrive.
type loading struct {
	context *context
	readers *readers

	empty bool        // the node has started without facts, and no peer has told of any
	want  uint64      // the context root that a peer has told of last
	bytes int         // of the ranges so far
	until member.Time // when it ends unless more ranges come; 0: it has not begun, or is complete
	limit member.Time // when it ends at the latest

	// contact is whom to ask instead of neighbor if that is slow, which is judged from judgeAt on; 0: it is not.
	contact  effect.Peer
	neighbor member.NodeID
	judgeAt  member.Time
}

// A neighbor is slow if fewer than trialBytes have come from it in trialTime.
const (
	trialTime  = 5 * time.Second
	trialBytes = 1 << 20
)

// prefer notes that a neighbor is asked in the place of the contact.
func (l *loading) prefer(now member.Time, neighbor member.NodeID, contact effect.Peer) {
	l.contact, l.neighbor, l.judgeAt = contact, neighbor, now.Add(trialTime)
}

// isSlow reports whether the source of the present transfer is a neighbor that has proven slow.
func (l *loading) isSlow(now member.Time, source member.NodeID) bool {
	if l.bytes >= trialBytes || l.want == l.context.hash {
		l.judgeAt = 0
	}
	return l.judgeAt != 0 && now >= l.judgeAt && source == l.neighbor
}

// smallPause is how long loading goes on after a small answer. Such an answer is one payload, but
// it may also be the first payload of a large one.
const smallPause = 250 * time.Millisecond

// onRoots notes the context root of a peer, and reports whether loading begins with it.
func (l *loading) onRoots(now member.Time, from effect.Peer, root uint64) (begins bool) {
	if begins = l.empty && root != 0; begins {
		l.empty, l.limit = false, now.Add(waitMax)
		l.until = l.limit
	}
	l.want = root
	l.endIf(root == l.context.hash || from.Lane == effect.Stream && l.bytes >= bulk) // see answer.end
	return begins
}

// onRange notes a range that was merged, and its size in bytes.
func (l *loading) onRange(now member.Time, size int) {
	if now < l.until || now < l.judgeAt {
		l.bytes += size
	}
	if now >= l.until {
		return
	}
	pause := smallPause
	if l.bytes >= bulk {
		pause = pauseMax
	}
	l.until = min(now.Add(pause), l.limit)
	l.endIf(l.want == l.context.hash)
}

// endIf ends the loading if complete is true, unless readers still see an earlier state.
func (l *loading) endIf(complete bool) {
	if complete && !l.readers.holding() {
		l.until = 0
	}
}
