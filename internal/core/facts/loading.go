package facts

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// loading is the time in which a node that has started without facts gets those of a peer. It ends
// when the context roots of the two are equal. They may never be equal while members write, so it
// also ends when a large answer is complete, or when no more ranges arrive.
type loading struct {
	context *context
	readers *readers

	empty   bool        // the node has started without facts, and no peer has told of any
	want    uint64      // the context root that a peer has told of last
	bytes   int         // of the ranges so far
	until   member.Time // when it ends unless more ranges come; 0: it has not begun, or is complete
	limit   member.Time // when it ends at the latest
	unasked bool        // it waits for [Store.AskFirst]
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
	if now >= l.until {
		return
	}
	l.bytes += size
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
