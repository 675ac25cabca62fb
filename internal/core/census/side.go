package census

import (
	"cmp"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// smallerSide returns since when this node may be on the smaller side of a partition, or on one of two
// equal sides; member.Never if it is not. absent are silent or have ended, and present counts this node, too.
//
// Members that went missing within window were lost at once. They are held against all who were
// left then, also those who have gone since. So a cluster that loses one host a day, or shrinks, does
// not become a minority by adding up its dead. A retired member counts for no side of the loss that it was part of.
// It sorts absent.
func smallerSide(absent []Member, present int, window time.Duration) member.Time {
	slices.SortFunc(absent, func(a, b Member) int { return cmp.Compare(a.Since, b.Since) })
	lead, end := 0, 0 // how many more from first to end are silent than have ended on this side
	for _, first := range absent {
		for ; end < len(absent) && absent[end].Since.Sub(first.Since) <= window; end++ {
			lead += absent[end].weight()
		}
		if kept := present + len(absent) - end; first.Standing == member.Silent && lead >= kept {
			return first.Since
		}
		lead -= first.weight()
	}
	return member.Never
}

// weight is what a member adds to the other side of a loss, less what it adds to this one.
func (m *Member) weight() int {
	switch {
	case m.Standing == member.Silent:
		return 1
	case m.Retired:
		return 0
	}
	return -1
}

// side returns what smallerSide does, and whom this node misses. Replaced members count for
// no side. Those that were silent in the last roll call count only if they tip the balance.
func (c *Census) side(absent []Member, present int, hasPeers bool) (since member.Time, missing []member.NodeID) {
	absent = slices.DeleteFunc(absent, func(m Member) bool { return m.Standing == member.Replaced })
	for _, m := range absent {
		if m.Standing == member.Silent {
			missing = append(missing, m.ID)
		}
	}
	call := &c.call
	call.silent = slices.DeleteFunc(call.silent, c.isAbsent)
	since = smallerSide(absent, present, c.window)
	if since != member.Never || len(call.silent) == 0 || !hasPeers {
		return since, missing
	}
	for _, id := range call.silent {
		absent = append(absent, Member{ID: id, Standing: member.Silent, Since: call.since})
	}
	since = smallerSide(absent, present-len(call.silent), c.window)
	if call.most {
		since = min(since, call.since)
	}
	if since != member.Never {
		missing = append(missing, call.silent...)
	}
	return since, missing
}

func (c *Census) isAbsent(id member.NodeID) bool { return !c.node.IsAlive(id) }
