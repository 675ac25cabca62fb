package view

import (
	"cmp"
	"iter"
	"maps"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Guard suspects a partition when many members go missing at once. A cut of the network is more
// likely than the death of a quarter of a cluster in one moment. Without a guard each side of
// the cut would drop the other: a hash ring would move half of its keys, and a catalogue lose
// its services, for nothing. So members that were declared dead together are held for a while;
// see [Member.Held]. Only members whose standing is silent are missing.
//
// A Guard belongs to the driver of a machine, which calls [Guard.Look] when members have
// changed, and at the time that Look has returned. The zero value of a field means its default.
type Guard struct {
	// Share is the percentage of members that must be missing before a partition is suspected;
	// default [GuardShare]. At least two members must be missing in any case. If Share is negative,
	// no member is ever held.
	Share int
	// Limit is how long members are held at most, default [GuardLimit].
	Limit time.Duration

	began time.Time // of the suspicion; zero: there is none
	low   time.Time // when the missing members fell below Share; zero: they have not
	ended time.Time // end of the last suspicion; members that went missing before it count as dead
	lost  int
	held  map[member.NodeID]bool
	// released are the recent dead that were not held. A suspect that may still answer does not bring them back.
	released map[member.NodeID]bool
}

// Defaults of [Guard].
const (
	// GuardShare is a quarter: one rack of four.
	GuardShare = 25
	// GuardLimit outlasts the restart of a switch, and most repairs of a cable.
	GuardLimit = 10 * time.Minute

	// atOnce is how far apart in time the deaths from one failure may be. It is more than the
	// difference between the shortest and the longest suspicion on a WAN.
	atOnce = time.Minute
	// calm is how long fewer members must be missing before those that are held are released.
	// After a cut has healed, members come back one after another.
	calm = 30 * time.Second
)

// Look examines all members. It reports whether the number of missing members, or the set of held
// ones, has changed. next is when to call it again even if no member changes; zero means never.
func (g *Guard) Look(now time.Time, members iter.Seq[*Member]) (changed bool, next time.Time) {
	c := g.count(now, members)
	many := c.missing >= 2 && c.missing*100 >= c.all*cmp.Or(g.Share, GuardShare) && g.Share >= 0
	switch {
	case many:
		g.low = time.Time{}
	case g.low.IsZero():
		g.low = now
	}
	if g.began.IsZero() {
		if !many || c.fresh == 0 {
			g.released = c.dead
			return false, time.Time{}
		}
		g.began, g.released = now, nil
	}
	end := g.began.Add(cmp.Or(g.Limit, GuardLimit))
	if !many && g.low.Add(calm).Before(end) {
		end = g.low.Add(calm)
	}
	if c.lost == 0 || !now.Before(end) {
		changed = g.lost > 0
		g.began, g.ended, g.lost, g.held = time.Time{}, now, 0, nil
		return changed, time.Time{}
	}
	changed = c.lost != g.lost || !maps.Equal(c.dead, g.held)
	g.lost, g.held = c.lost, c.dead
	return changed, end
}

// tally is how many of the members are missing.
type tally struct {
	all     int // present, or silent and not dead since earlier
	missing int // suspect, unreachable or dead
	lost    int // of these, unreachable or dead
	fresh   int // of these, not released
	dead    map[member.NodeID]bool
}

// count counts the members. A dead member counts if it died in the last minute. While a partition
// is suspected, it counts if it died at most a minute before the suspicion began, or later.
func (g *Guard) count(now time.Time, members iter.Seq[*Member]) tally {
	from := cmp.Or(g.began, now).Add(-atOnce)
	c := tally{dead: make(map[member.NodeID]bool)}
	for m := range members {
		dead, recent := m.State == member.Dead, m.Since.After(g.ended)
		switch {
		case m.Standing == member.Ended, m.Standing == member.Replaced:
		case dead && (!recent || !m.Since.After(from)):
		case m.Standing == member.Present, !recent:
			c.all++
		case !dead && !m.Unreachable:
			c.all++
			c.missing++
		default:
			c.all++
			c.missing++
			c.lost++
			if !dead || !g.released[m.ID] {
				c.fresh++
			}
			if dead {
				c.dead[m.ID] = true
			}
		}
	}
	return c
}

// Lost returns how many members went missing together; 0 if no partition is suspected.
func (g *Guard) Lost() int { return g.lost }

// Holds reports whether a member is held.
func (g *Guard) Holds(id member.NodeID) bool { return g.held[id] }

// Held returns the number of members that are held.
func (g *Guard) Held() int { return len(g.held) }
