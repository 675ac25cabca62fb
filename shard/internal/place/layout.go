// Package place decides which members should have each shard of a map. It has no locks, clocks or I/O.
//
// A hash ring of the members that serve gives each shard its owner. All members must agree on the owners, so these depend only
// on the members' statuses. Each owner chooses its followers by its own options.
//
// A member that has stopped with its copies on its disk *rests* for as long as the status of some member awaits it. It keeps its
// places on the ring, so that its restart moves nothing. The first of a shard's running members then is the owner, and further
// members get a copy only if fewer than two would be running.
package place

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/ring"
)

// CopiesMax is the limit of package ring.
const CopiesMax = 16

// ShardOf returns the shard of a key.
func ShardOf(key string, shards int) int { return int(ring.Position([]byte(key)) % uint64(shards)) }

// Members is what a layout depends on.
type Members struct {
	Statuses map[uint64]Status // of the reachable members, by run
	Missing  int               // members that are absent, and may have copies
	Overdue  []member.NodeID   // resting members whose copies this member wants replaced; sorted
}

// resting returns the members that have stopped or are stopping with their copies, sorted by ID.
func (m Members) resting() (all []Resting) {
	for _, c := range m.Statuses {
		if c.Phase > Waiting && c.Phase < Leaving {
			all = append(all, c.Awaits...)
		}
		if c.Keeps {
			all = append(all, Resting{c.ID, c.Zone})
		}
	}
	slices.SortFunc(all, func(a, b Resting) int { return cmp.Or(a.ID.Compare(b.ID), cmp.Compare(a.Zone, b.Zone)) })
	return slices.CompactFunc(all, func(a, b Resting) bool { return a.ID == b.ID })
}

// sumOfBadDisks is a part of [Layout.Sum], since the health of disks decides who stands in.
func (m Members) sumOfBadDisks() (sum uint64) {
	heedsShort := m.heedsShort()
	for run, c := range m.Statuses {
		sum += uint64(c.Health) * (run << 2)
		if c.Short && heedsShort {
			sum += run << 4
		}
	}
	return sum
}

// heedsShort reports whether others stand in for disks that are short of space. Release 0.12 does not know of those, and members must
// agree on the sum.
func (m Members) heedsShort() bool {
	for _, c := range m.Statuses {
		if c.Protocol < 2 {
			return false
		}
	}
	return true
}

// Home is a member that should have a shard.
type Home struct {
	Run uint64
	// StandsIn is set if the member has the shard only in place of one that rests, or whose disk is bad or short of space. It is left out if it
	// has no room.
	StandsIn bool
	// Stays is set if the member still has the shard when all have finished copying and draining.
	Stays bool
}

// Layout says which runs should have each shard. It never changes.
type Layout struct {
	Members
	// Homes has for each shard the owner and then the followers. It is empty if nobody serves.
	Homes [][]Home
	// Sum is equal at members that place the shards alike.
	Sum uint64
	// Resting are the members that keep their places.
	Resting []Resting

	copies int
	ring   *ring.Ring // some recent one, from which others are made quickly
}

// New returns the layout of a map without members.
func New(shards, copies int) *Layout {
	empty, _ := ring.New(ring.Options{Replicas: CopiesMax}, nil) // the options are valid
	return &Layout{Homes: make([][]Home, shards), copies: copies, ring: empty}
}

// IsFor reports whether the layout, and whatever an owner decides by it, stays the same with these members.
func (l *Layout) IsFor(m Members) bool {
	alike := func(a, b Status) bool {
		hasSameDisk := a.Health == b.Health && a.Short == b.Short && a.NamesNoPeer == b.NamesNoPeer
		return hasSameDisk && a.Phase == b.Phase && a.Unsure == b.Unsure && a.GivenUp == b.GivenUp
	}
	return l.Missing == m.Missing && maps.EqualFunc(l.Statuses, m.Statuses, alike) &&
		slices.Equal(l.Overdue, m.Overdue) && slices.Equal(l.Resting, m.resting())
}

// With returns the layout for other members.
func (l *Layout) With(m Members) *Layout {
	next := &Layout{Members: m, Homes: make([][]Home, len(l.Homes)), Resting: m.resting(), copies: l.copies, ring: l.ring}
	isChanging := false
	for run, c := range m.Statuses {
		if c.Phase.Serves() {
			next.Sum += run
		}
		if c.Phase.WillServe() {
			next.Sum += run << 1
		}
		isChanging = isChanging || c.Phase.Serves() != c.Phase.WillServe()
	}
	next.Sum += m.sumOfBadDisks()
	for _, r := range next.Resting {
		next.Sum += binary.BigEndian.Uint64(r.ID[:])
	}
	if !next.Any(Phase.Serves) {
		return next
	}
	next.add(next.plan(Phase.Serves, next.Resting), !isChanging)
	if isChanging {
		next.add(next.plan(Phase.WillServe, next.Resting), true)
	}
	if len(m.Overdue) > 0 {
		awaited := slices.DeleteFunc(slices.Clone(next.Resting), func(r Resting) bool { return slices.Contains(m.Overdue, r.ID) })
		next.add(next.plan(Phase.WillServe, awaited), true)
	}
	return next
}

// add adds the homes of a plan to those that the layout has.
func (l *Layout) add(plan [][]Home, stays bool) {
	for shard, homes := range plan {
		for _, h := range homes {
			i := slices.IndexFunc(l.Homes[shard], func(other Home) bool { return other.Run == h.Run })
			if i < 0 {
				i, l.Homes[shard] = len(l.Homes[shard]), append(l.Homes[shard], h)
			}
			known := &l.Homes[shard][i]
			known.StandsIn, known.Stays = known.StandsIn && h.StandsIn, known.Stays || stays
		}
	}
}

// Owner returns the run that should own a shard, or 0.
func (l *Layout) Owner(shard int) uint64 {
	if homes := l.Homes[shard]; len(homes) > 0 {
		return homes[0].Run
	}
	return 0
}

// Any reports whether some member is in a phase of some kind.
func (l *Layout) Any(is func(Phase) bool) bool {
	for _, c := range l.Statuses {
		if is(c.Phase) {
			return true
		}
	}
	return false
}

// Between returns a test for the phases from first to last.
func Between(first, last Phase) func(Phase) bool {
	return func(p Phase) bool { return first <= p && p <= last }
}

// InOneZone reports whether all homes of a shard are in one zone, although the members that serve are in several.
func (l *Layout) InOneZone(shard int) bool {
	zone := l.Statuses[l.Owner(shard)].Zone
	if slices.ContainsFunc(l.Homes[shard], func(h Home) bool { return l.Statuses[h.Run].Zone != zone }) {
		return false
	}
	for _, c := range l.Statuses {
		if c.Phase.Serves() && c.Zone != zone {
			return true
		}
	}
	return false
}
