package facts

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// quorum says whether enough members are here to forget deletions.
type quorum struct {
	// electorate is the largest number of members that were alive at once, also before a restart.
	// Only more than half of them can forget deletions, since a smaller group may be cut off: the
	// others could bring deleted values back. It shrinks to the members of a round.
	electorate int
	// left is how many of the electorate have said goodbye, and need not be waited for. It is not
	// saved: when a whole cluster is stopped, all of them will be back.
	left int
	// restored: the electorate is from before a restart. Until this node has met nearly as many
	// members again, the others may be cut off, and not be in its member table yet.
	restored bool
	// missing is when this node stops waiting for a majority of the electorate; 0: it does not
	// wait.
	missing member.Time
}

// missingMax is how long a node waits for a majority of the electorate. After that, the members
// that are there become the electorate.
const missingMax = 72 * time.Hour

// restore sets what the electorate was before a restart.
func (q *quorum) restore(electorate int) {
	q.electorate, q.restored = max(q.electorate, electorate), true
}

// grow notes how many members are alive.
func (q *quorum) grow(live int) {
	q.electorate = max(q.electorate, live)
	q.left = min(q.left, q.electorate-live)
}

// most reports whether so many members are more than half of those that count.
func (q *quorum) most(size int) bool { return 2*size > q.electorate-q.left }

// onRound notes a round of the present members. The smaller side of a partition must not shrink the
// electorate step by step, as it forgets the others.
func (q *quorum) onRound(members, present int) {
	if present == members || q.most(present) && members < q.electorate {
		q.electorate, q.left = members, 0
	}
}

// met reports whether this many members may forget deletions: they are more than half of the
// electorate. A node that may not have met the others yet (unmet) may not.
func (q *quorum) met(now member.Time, size int, unmet bool) bool {
	switch {
	case !unmet && q.most(size) && (!q.restored || 10*size >= 9*(q.electorate-q.left)):
		q.missing, q.restored = 0, false
		return true
	case q.missing == 0:
		q.missing = now.Add(missingMax)
		return false
	case now < q.missing:
		return false
	}
	q.electorate, q.left, q.missing, q.restored = size, 0, 0, false
	return true
}
