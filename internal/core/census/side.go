package census

import (
	"cmp"
	"slices"

	"github.com/hearsay-gossip/hearsay/member"
)

// smallerSide returns since when this node may be on the smaller side of a partition, or on one of two
// equal sides; member.Never if it is not. absent are silent or have ended, and present counts this node, too.
//
// Members that went missing within window were lost at once. They are held against all who were
// left then, also those who have gone since. So a cluster that loses one host a day, or shrinks, does
// not become a minority by adding up its dead. A retired member counts for no side of the loss that it was part of.
//
// A member that has gone since and its successor count once, so each arrival after the loss takes the place of one such member.
// The members in replaced have successors with the same names, and do not count themselves.
// It sorts absent.
func (c *Census) smallerSide(absent, replaced []Member, present int) member.Time {
	slices.SortFunc(absent, func(a, b Member) int { return cmp.Compare(a.Since, b.Since) })
	var within loss // the members from first to end
	end := 0
	for _, first := range absent {
		for ; end < len(absent) && absent[end].Since.Sub(first.Since) <= c.window; end++ {
			within.add(&absent[end], 1)
		}
		if first.Standing == member.Silent && within.silent >= present {
			gone := within.ended + len(absent) - end
			if within.silent >= present+gone || within.silent >= present+gone-c.successors(first.Since, replaced) {
				return first.Since
			}
		}
		within.add(&first, -1)
	}
	return member.Never
}

// loss counts members that went missing at once. The silent ones may be on the other side, and those that have ended were on this one.
type loss struct{ silent, ended int }

func (l *loss) add(m *Member, n int) {
	switch {
	case m.Standing == member.Silent:
		l.silent += n
	case !m.Retired:
		l.ended += n
	}
}

// successors returns how many members have arrived after a time, without those that have taken the name of a member that has gone since.
func (c *Census) successors(after member.Time, replaced []Member) int {
	arrivals := c.node.Arrivals(after)
	for i := range replaced {
		if replaced[i].Since > after {
			arrivals--
		}
	}
	return max(arrivals, 0)
}

// side returns what smallerSide does, and whom this node misses. Replaced members count for
// no side. Those that were silent in the last roll call count only if they tip the balance.
func (c *Census) side(absent []Member, present int, hasPeers bool) (since member.Time, missing []member.NodeID) {
	var replaced []Member
	for _, m := range absent {
		if m.Standing == member.Silent {
			missing = append(missing, m.ID)
		} else if m.Standing == member.Replaced {
			replaced = append(replaced, m)
		}
	}
	absent = slices.DeleteFunc(absent, func(m Member) bool { return m.Standing == member.Replaced })
	c.absent = nil
	if len(missing) > 0 {
		c.absent = absent
	}
	call := &c.call
	call.silent = slices.DeleteFunc(call.silent, c.isAbsent)
	since = c.smallerSide(absent, replaced, present)
	if since != member.Never || len(call.silent) == 0 || !hasPeers {
		return since, missing
	}
	for _, id := range call.silent {
		absent = append(absent, Member{ID: id, Standing: member.Silent, Since: call.since})
	}
	since = c.smallerSide(absent, replaced, present-len(call.silent))
	if call.most {
		since = min(since, call.since)
	}
	if since != member.Never {
		missing = append(missing, call.silent...)
	}
	return since, missing
}

func (c *Census) isAbsent(id member.NodeID) bool { return !c.node.IsAlive(id) }
