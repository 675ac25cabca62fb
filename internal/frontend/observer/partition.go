package observer

import (
	"cmp"
	"iter"
	"maps"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// Guard suspects a partition when many members go missing at once. A cut of the network is more
// likely than the death of a quarter of a cluster in one moment. Without a guard each side of
// the cut would drop the other: a hash ring would move half of its keys, and a catalogue lose
// its services, for nothing. So members that were declared dead together are held for a while;
// see [view.Member.Held]. Only members whose standing is silent are missing. A member that was once
// dropped, because it died alone, was abandoned or was flapping, is never held until it has returned.
// If its death counts toward the suspicion, it is still a [view.Member.LastResort].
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
	// counted are the dead members that count toward the suspicion, whether they are held or dropped.
	counted map[member.NodeID]bool
	// dropped are the members that [view.Member.Discovered] leaves out, apart from those that have left.
	dropped map[member.NodeID]bool
	// disputed are the dropped members that another node might hold, as of the last look.
	disputed []member.NodeID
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
func (g *Guard) Look(now time.Time, members iter.Seq[*view.Member]) (changed bool, next time.Time) {
	present, absent := g.survey(members)
	changed, next = g.decide(now, present, absent)
	for _, a := range absent {
		if a.dead && !g.held[a.id] {
			g.drop(a.id)
		}
	}
	g.findDisputed(now, present, absent)
	return changed, next
}

// absentee is a member that is a suspect, or is dead and has not been replaced.
type absentee struct {
	id                         member.NodeID
	since                      time.Time
	dead, unreachable, crashed bool
}

// survey counts the members that are present, and lists the absentees. It forgets that a member was dropped once
// the member has returned.
func (g *Guard) survey(members iter.Seq[*view.Member]) (present int, absent []absentee) {
	before := g.dropped
	g.dropped = nil
	for m := range members {
		dead := m.State == member.Dead
		staysDropped := dead && (before[m.ID] || m.Standing != member.Silent)
		if staysDropped || m.Abandoned || m.Flapping {
			g.drop(m.ID)
		}
		crashed := dead && m.Standing == member.Ended
		if m.Standing == member.Present {
			present++
		} else if m.Standing == member.Silent || crashed {
			absent = append(absent, absentee{m.ID, m.Since, dead, m.Unreachable, crashed})
		}
	}
	return present, absent
}

func (g *Guard) drop(id member.NodeID) {
	if g.dropped == nil {
		g.dropped = make(map[member.NodeID]bool)
	}
	g.dropped[id] = true
}

// decide begins, continues or ends the suspicion of a partition. Its results are those of [Guard.Look].
func (g *Guard) decide(now time.Time, present int, absent []absentee) (changed bool, next time.Time) {
	began := g.began
	if began.IsZero() {
		began = g.onset(now, present, absent)
	}
	c := g.count(began, absent)
	many := g.isMany(c.missing, present+c.all)
	switch {
	case many:
		g.low = time.Time{}
	case g.low.IsZero():
		g.low = now
	}
	if g.began.IsZero() && (!many || c.fresh == 0) {
		return false, time.Time{}
	}
	g.began = began
	end := began.Add(g.limit())
	if !many && g.low.Add(calm).Before(end) {
		end = g.low.Add(calm)
	}
	if c.lost == 0 || !now.Before(end) {
		changed = g.lost > 0
		g.began, g.ended, g.lost, g.held, g.counted = time.Time{}, now, 0, nil, nil
		return changed, time.Time{}
	}
	changed = c.lost != g.lost || !maps.Equal(c.held, g.held) || !maps.Equal(c.dead, g.counted)
	g.lost, g.held, g.counted = c.lost, c.held, c.dead
	return changed, end
}

func (g *Guard) limit() time.Duration { return cmp.Or(g.Limit, GuardLimit) }

func (g *Guard) isMany(missing, all int) bool {
	return g.Share >= 0 && missing >= 2 && missing*100 >= all*cmp.Or(g.Share, GuardShare)
}

// onset returns when a suspicion would have begun that this node only now has reason for. That is usually now,
// because each earlier death has led to a drop. A new node, however, finds members that have been dead for minutes. It
// looks for the first death at which the older nodes had reason for a suspicion, and so holds the same members for about
// as long as they do.
func (g *Guard) onset(now time.Time, present int, absent []absentee) time.Time {
	first := now
	for _, a := range absent {
		mayBeHeld := a.dead && !g.dropped[a.id] && a.since.After(g.ended) && now.Sub(a.since) < g.limit()
		if mayBeHeld && a.since.Before(first) && g.wereMany(a.since, present, absent) {
			first = a.since
		}
	}
	return first
}

// wereMany reports whether many members went missing in the minute up to some time.
func (g *Guard) wereMany(at time.Time, present int, absent []absentee) bool {
	missing := 0
	for _, a := range absent {
		switch {
		case a.crashed:
		case a.since.After(at):
			present++
		case at.Sub(a.since) < atOnce:
			missing++
		}
	}
	return g.isMany(missing, present+missing)
}

// tally is how many of the silent members count.
type tally struct {
	all     int // all but the members that have been dead since earlier
	missing int // of these, the members that went silent after the last suspicion
	lost    int // of these, unreachable or dead
	fresh   int // of these, not dropped

	dead map[member.NodeID]bool // the lost members that are dead
	held map[member.NodeID]bool // of these, not dropped
}

// count counts the silent members for a suspicion that begins at some time. A dead member counts if it died at most a
// minute before that, or later.
func (g *Guard) count(began time.Time, absent []absentee) tally {
	c := tally{dead: make(map[member.NodeID]bool), held: make(map[member.NodeID]bool)}
	for _, a := range absent {
		recent := a.since.After(g.ended)
		diedEarlier := a.dead && (!recent || began.Sub(a.since) >= atOnce)
		if diedEarlier || a.crashed {
			continue
		}
		c.all++
		if !recent {
			continue
		}
		c.missing++
		if !a.dead && !a.unreachable {
			continue
		}
		c.lost++
		if a.dead {
			c.dead[a.id] = true
		}
		if g.dropped[a.id] {
			continue
		}
		c.fresh++
		if a.dead {
			c.held[a.id] = true
		}
	}
	return c
}

// findDisputed lists the dropped members that another node might hold. Whenever its suspicion began, such a node counts
// no death that is older than the limit and a minute. It may count a crashed member, if it was cut off at the time of the crash.
func (g *Guard) findDisputed(now time.Time, present int, absent []absentee) {
	g.disputed = nil
	deaths := 0
	for _, a := range absent {
		switch {
		case !a.dead:
			present++
		case now.Sub(a.since) < g.limit()+atOnce:
			deaths++
			if g.dropped[a.id] {
				g.disputed = append(g.disputed, a.id)
			}
		}
	}
	if !g.isMany(deaths, present+deaths) {
		g.disputed = nil
	}
}

// Lost returns how many members went missing together; 0 if no partition is suspected.
func (g *Guard) Lost() int { return g.lost }

// Holds reports whether a member is held.
func (g *Guard) Holds(id member.NodeID) bool { return g.held[id] }

// Held returns the number of members that are held.
func (g *Guard) Held() int { return len(g.held) }
