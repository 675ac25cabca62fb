package topology

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/draw"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// zonesMax is the most zones that each get a tree. Whoever begins a broadcast sends a copy to each, so more of
// them are taken for racks, and ignored.
const zonesMax = StarMax

// Place is the zone of a member, and the one in which it was before a time.
type Place struct {
	Zone, Former string
	Since        member.Time // 0 if it has always been there
}

// moveTime is how long members may disagree about the zone of one that has changed it. For so long it belongs
// to both zones, so that the tree of the former one has it whether or not a delegate knows of the change.
const moveTime = 2 * time.Second

// zones says in which zone the live members are, as of one version of the members. Members without a zone form
// one. It is empty while all are in the same zone.
type zones struct {
	version uint64
	until   member.Time // when the first move is over; 0 before the members were read
	own     wire.Zone
	of      [][2]wire.Zone // the present and the former zone, by the index of a live member
	all     []Zone         // the own one first
	// usable is set if there are few enough zones and moves, and all members understand a span with a zone.
	usable bool
}

// Zone has the live members of one zone, without this node. Callers must not change it.
type Zone struct {
	Key     wire.Zone
	Members []int
}

// Zones returns the zones, beginning with that of this node. It returns none while all members are in the same zone.
func (l *Layout[P]) Zones() []Zone { return l.all }

// UsesZones reports whether each zone gets a tree of its own.
func (l *Layout[P]) UsesZones() bool { return l.usable }

func (l *Layout[P]) readZones(now member.Time) {
	live, own := l.cluster.Live(), l.place(l.self)
	l.own = wire.ZoneOf(own.Zone)
	moving := func(p Place) bool { return p.Since != 0 && now.Sub(p.Since) < moveTime }
	if !slices.ContainsFunc(live, func(c effect.Contact) bool { p := l.place(c.ID); return p.Zone != own.Zone || moving(p) }) {
		return
	}
	l.of, l.all, l.usable = make([][2]wire.Zone, len(live)), []Zone{{Key: l.own}}, true
	moves := 0
	for i, c := range live {
		if c.ID == l.self {
			continue
		}
		p := l.place(c.ID)
		l.of[i][0] = l.add(p.Zone, i)
		if moving(p) {
			l.of[i][1] = l.add(p.Former, i)
			l.until = min(l.until, p.Since.Add(moveTime))
			moves++
		}
	}
	l.usable = l.usable && moves <= len(live)/4 // each of them gets two copies
}

// add adds the live member with an index to a zone.
func (l *Layout[P]) add(name string, i int) wire.Zone {
	key := wire.ZoneOf(name)
	switch known := l.FindZone(key); {
	case known != nil:
		known.Members = append(known.Members, i)
	case len(l.all) < zonesMax:
		l.all = append(l.all, Zone{key, []int{i}})
	default:
		l.usable = false
	}
	return key
}

// FindZone returns a zone, or nil.
func (l *Layout[P]) FindZone(key wire.Zone) *Zone {
	if at := slices.IndexFunc(l.all, func(known Zone) bool { return known.Key == key }); at >= 0 {
		return &l.all[at]
	}
	return nil
}

// covers reports whether the live member with an index belongs to the zone of a span.
func (l *Layout[P]) covers(span wire.Span, i int) bool {
	if l.of == nil {
		return span.Zone == 0 || span.Zone == l.own
	}
	return span.Zone == 0 || slices.Contains(l.of[i][:], span.Zone)
}

// HasUnplaced reports whether a zone is that of the members without one, and not only the former one of some. They
// may be new members, whose zone is not known yet.
func (l *Layout[P]) HasUnplaced(to *Zone) bool {
	return to.Key == wire.ZoneOf("") && slices.ContainsFunc(to.Members, func(i int) bool { return l.of[i][0] == to.Key })
}

// IsFar reports whether a member is in another zone.
func (l *Layout[P]) IsFar(id member.NodeID) bool {
	return l.usable && wire.ZoneOf(l.place(id).Zone) != l.own
}

// farEvery is the share of digests that go to any member, and not to one of this zone: one in so many. A zone
// whose copy was lost learns of that from them.
const farEvery = 8

// RandomPeer returns the index of a live member, which may be this node. It prefers this zone, unless that has
// fewer than least other members.
func (l *Layout[P]) RandomPeer(random *rand.Rand, least int) int {
	if l.usable && len(l.all[0].Members) >= least && draw.Below(random, farEvery) > 0 {
		return l.all[0].Members[draw.Below(random, len(l.all[0].Members))]
	}
	return draw.Below(random, len(l.cluster.Live()))
}

// Neighbor returns a random other member of this zone; nil if there is none, or all are.
func (l *Layout[P]) Neighbor(random *rand.Rand) *effect.Contact {
	if !l.usable || len(l.all[0].Members) == 0 {
		return nil
	}
	return &l.cluster.Live()[l.all[0].Members[draw.Below(random, len(l.all[0].Members))]]
}
