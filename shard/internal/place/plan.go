package place

import (
	"encoding/binary"
	"slices"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/ring"
)

// seat is a member while a plan is made.
type seat struct {
	Status     // of a resting member, it has only the ID and the zone
	held   int // shards
}

func (s *seat) runs() bool { return s.Run != 0 }

// seats are the members that have, or could have, a shard.
type seats []*seat

func (all seats) count(is func(*seat) bool) (n int) {
	for _, s := range all {
		if is(s) {
			n++
		}
	}
	return n
}

func (all seats) inZone(zone string) bool {
	return slices.ContainsFunc(all, func(s *seat) bool { return s.Zone == zone })
}

// take adds the first candidate that is new and passes a test, and reports whether there was one. It tries the tests in turn.
func (all *seats) take(candidates seats, tests ...func(*seat) bool) bool {
	for _, fits := range tests {
		for _, s := range candidates {
			if fits(s) && !slices.Contains(*all, s) {
				s.held++
				*all = append(*all, s)
				return true
			}
		}
	}
	return false
}

func anybody(*seat) bool { return true }

// plan places the shards on the members in some phases, and on those that rest. It returns only running homes.
func (l *Layout) plan(counts func(Phase) bool, resting []Resting) [][]Home {
	byID := map[member.NodeID]*seat{}
	for _, c := range l.Statuses {
		if counts(c.Phase) {
			byID[c.ID] = &seat{Status: c}
		}
	}
	if len(byID) == 0 {
		return nil
	}
	running := l.preferences(byID)
	preferred, others := running, len(byID)
	for _, r := range resting {
		if byID[r.ID] == nil {
			byID[r.ID] = &seat{Status: Status{ID: r.ID, Zone: r.Zone}}
		}
	}
	if len(byID) > others {
		preferred = l.preferences(byID)
	}
	limit := shareLimit(len(l.Homes), l.copies, len(byID))
	worst := l.worstThatWorks()
	heedsShort := l.copies > 1 && l.heedsShort()
	plan := make([][]Home, len(l.Homes))
	for shard, regular := range assign(preferred, min(l.copies, len(byID)), limit) {
		candidates := slices.DeleteFunc(slices.Concat(preferred[shard], running[shard]), func(s *seat) bool { return !s.runs() })
		homes := standIn(regular, candidates, l.copies, limit, worst)
		if heedsShort {
			homes.addRoom(candidates)
		}
		for _, s := range homes {
			plan[shard] = append(plan[shard], Home{Run: s.Run, StandsIn: !slices.Contains(regular, s)})
		}
	}
	return plan
}

// worstThatWorks returns the worst health of a disk for which no other stands in. If several disks are slow at once, the
// cause is a load or a device that they share, and further copies would only add to it.
func (l *Layout) worstThatWorks() Health {
	slow := 0
	for _, c := range l.Statuses {
		if c.Health == Slow {
			slow++
		}
	}
	if slow > 1 {
		return Slow
	}
	return Working
}

// preferences returns for each shard the members in the order of the ring: the first of each zone, and then the others.
func (l *Layout) preferences(byID map[member.NodeID]*seat) []seats {
	var members []ring.Member
	for _, s := range byID {
		members = append(members, ring.Member{ID: s.ID, State: member.Alive, Zone: s.Zone})
	}
	l.ring = l.ring.With(members)
	all := make([]seats, len(l.Homes))
	for shard := range all {
		preference := l.ring.Replicas(binary.BigEndian.AppendUint16(nil, uint16(shard)))
		all[shard] = make(seats, len(preference))
		for i, r := range preference {
			all[shard][i] = byID[r.ID]
		}
	}
	return all
}

// shareLimit returns how many shards a member may hold: twice the mean. Unless that allows all shards, it leaves a margin for
// the differences between their sizes.
func shareLimit(shards, copies, members int) int {
	limit := 2 * shards * copies / members
	if limit < shards {
		limit -= limit / 16
	}
	return limit
}

// assign gives each shard its members, in different zones as far as the limit allows. All shards get their second member before
// any gets a third, so that the room in a small zone goes to those shards that would lie in a single zone.
func assign(preferred []seats, copies, limit int) []seats {
	homes := make([]seats, len(preferred))
	hasRoom := func(s *seat) bool { return s.held < limit }
	for shard := range homes {
		homes[shard].take(preferred[shard], anybody)
	}
	for range copies - 1 {
		for shard := range homes {
			addsZone := func(s *seat) bool { return hasRoom(s) && !homes[shard].inZone(s.Zone) }
			homes[shard].take(preferred[shard], addsZone, hasRoom, anybody)
		}
	}
	return homes
}

// standIn returns the running members of a shard, with the owner first. If members rest or have bad disks, it adds candidates until
// two members run, in two zones, and with two working disks, provided that the regular members would have offered that.
func standIn(regular, candidates seats, copies, limit int, worst Health) seats {
	homes := seats{candidates[0]}
	for _, s := range regular {
		if s.runs() && s != homes[0] {
			homes = append(homes, s)
		}
	}
	zone := homes[0].Zone
	isElsewhere := func(s *seat) bool { return s.Zone != zone }
	if copies > 1 && regular.count(isElsewhere) > 0 && homes.count(isElsewhere) == 0 {
		homes.take(candidates, func(s *seat) bool { return isElsewhere(s) && s.held < limit })
	}
	if len(homes) < min(copies, 2) {
		homes.take(candidates, anybody)
	}
	disks := min(2, homes.count(func(s *seat) bool { return s.Disk != 0 }))
	for _, health := range []Health{worst, Slow} { // a slow disk is still better than a failed one
		works := func(s *seat) bool { return s.Disk != 0 && s.Health <= health }
		for homes.count(works) < disks && homes.take(candidates, works) {
		}
	}
	return homes
}

// addRoom adds candidates until two disks have room, if any of the members is short of space.
//
// It passes over no candidate that is short itself. A stand-in would otherwise lose the shard as soon as that has filled its disk, and
// get it again as soon as it has discarded it. The primary just leaves out those that are short already.
func (all *seats) addRoom(candidates seats) {
	isShort := func(s *seat) bool { return s.Short }
	works := func(s *seat) bool { return s.Disk != 0 && s.Health != Failed }
	hasRoom := func(s *seat) bool { return works(s) && !s.Short }
	if !slices.ContainsFunc(*all, isShort) {
		return
	}
	for all.count(hasRoom) < 2 && all.take(candidates, works) {
	}
}
