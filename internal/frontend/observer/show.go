package observer

import (
	"math"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast"
	"github.com/hearsay-gossip/hearsay/internal/core/freshness"
	"github.com/hearsay-gossip/hearsay/internal/core/route"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// Confirm returns the input that begins a wait, at whose end then is called with the members that are lacking.
func (l Lens) Confirm(then func(lacking []view.Member)) *core.Confirm {
	w := new(core.Confirm)
	w.Then = func() {
		var lacking []view.Member
		for _, id := range w.Lacking {
			m, _ := l.Lookup(id) // it is live
			lacking = append(lacking, m)
		}
		then(lacking)
	}
	return w
}

// Candidate returns what is known of a node that asks to be admitted.
func (l Lens) Candidate(id member.NodeID) view.Candidate {
	v, _ := l.Machine.Lookup(id)
	return view.Candidate{
		ID: id, Name: string(v.Name), Epoch: uint64(v.Claim.Epoch), Addr: v.Addr, Addrs: v.Addrs(), Meta: MetaOf(l.Machine, id),
	}
}

// WrongClocks returns the members whose wall clocks are wrong, the node itself first. It leaves out
// other members that have left, since no later reading could clear them.
func (l Lens) WrongClocks() []view.WrongClock {
	var wrong []view.WrongClock
	for _, c := range l.Machine.WrongClocks() {
		if v, _ := l.Machine.Lookup(c.ID); v.Claim.State == member.Left && c.ID != l.ID {
			continue
		}
		wrong = append(wrong, view.WrongClock{ID: c.ID, Name: l.name(c.ID), Ahead: c.Ahead})
	}
	return wrong
}

// Coordinate returns the coordinate of a member; false if the member has not sent one.
func (l Lens) Coordinate(id member.NodeID) (view.Coordinate, bool) {
	at, known := l.Machine.Coordinate(id)
	if !known {
		return view.Coordinate{}, false
	}
	c := view.Coordinate{
		Height:     time.Duration(at.Height) * time.Microsecond,
		Adjustment: time.Duration(at.Adjustment) * time.Microsecond,
		Error:      float64(at.Error) / 1024,
	}
	for i, a := range at.Axes {
		c.Axes[i] = time.Duration(a) * time.Microsecond
	}
	return c, true
}

// Coordinates returns the coordinates of the live members that have sent one.
func (l Lens) Coordinates() map[member.NodeID]view.Coordinate {
	all := make(map[member.NodeID]view.Coordinate)
	for i := range l.Machine.Len() {
		v := l.Machine.Member(i)
		if c, known := l.Coordinate(v.ID); known && !v.Claim.State.Gone() {
			all[v.ID] = c
		}
	}
	return all
}

var staleCauses = [...]view.StaleCause{
	freshness.NoContact: view.StaleNoContact, freshness.NeverSynced: view.StaleNeverSynced, freshness.Minority: view.StaleMinority, freshness.Behind: view.StaleBehind,
}

// FreshnessAt converts what a machine knows of the age of its data.
func FreshnessAt(now member.Time, s freshness.Status) view.Freshness {
	f := view.Freshness{Age: s.Age(now), MetaAge: s.MetaAge(now), Missing: s.Missing, Behind: s.Behind, Unmet: s.Unmet, Unsent: s.Unsent}
	if f.Age > 0 {
		f.Cause = staleCauses[s.Cause]
	}
	if (s.Disordered || s.Merging) && s.Cause == freshness.NoContact {
		f.Cause = view.StaleBehind
	}
	if f.MetaAge > 0 {
		f.MetaCause = staleCauses[s.Meta.Cause]
	}
	return f
}

var pathFaults = [...]view.PathFault{route.NoDatagrams: view.PathNoUDP, route.NoStreams: view.PathNoTCP, route.NoLargePackets: view.PathNoLargePackets}

// BrokenPaths returns the broken paths from the node to live members.
func (l Lens) BrokenPaths() []view.BrokenPath {
	var broken []view.BrokenPath
	for _, b := range l.Machine.BrokenPaths() {
		broken = append(broken, view.BrokenPath{Peer: b.Peer, Fault: pathFaults[b.Fault], Since: l.Wall(b.Since)})
	}
	return broken
}

// Lag returns the lag as the machine knows it now.
func (l Lens) Lag(now member.Time) view.Lag {
	from := l.Machine.Lag()
	source, coming := l.Machine.Coming(now)
	out := view.Lag{
		Facts: l.Machine.SharedStats().Keys, Root: from.Root, Loading: l.Machine.Loading().GetsFacts, Writes: from.Writes,
		Coming: int(min(coming, math.MaxInt32)), Half: quantile(&from.Spread, 0.5), Most: quantile(&from.Spread, 0.99),
	}
	if from.Writes > 0 {
		out.Oldest = now.Sub(from.Oldest)
	}
	for _, m := range from.Members {
		lag := view.MemberLag{ID: m.ID, Name: l.name(m.ID), InStep: -1, Apart: m.Apart, Missing: int(m.Missing)}
		if m.ID == source {
			lag.Missing = max(lag.Missing, out.Coming)
		}
		if m.InStep != 0 {
			lag.InStep = now.Sub(m.InStep)
		}
		out.Members = append(out.Members, lag)
	}
	return out
}

// quantile returns a duration that the given share of the durations does not exceed: the upper
// bound of a class of the histogram.
func quantile(h *broadcast.Histogram, share float64) time.Duration {
	total, sum := uint64(0), uint64(0)
	for _, n := range h.Counts {
		total += n
	}
	for class, n := range h.Counts {
		if sum += n; n > 0 && float64(sum) >= share*float64(total) {
			return h.Bound(class)
		}
	}
	return 0
}
