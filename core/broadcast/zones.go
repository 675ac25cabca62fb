package broadcast

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/core/draw"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// zonesMax is the most zones that each get a tree. Whoever begins a broadcast sends a copy to each, so more of
// them are taken for racks, and ignored.
const zonesMax = starMax

// zones says in which zone the live members are, as of one version of the members. Members without a zone form
// one. It is empty while all are in the same zone.
type zones struct {
	version uint64
	known   bool
	own     wire.Zone
	of      []wire.Zone // by the index of a live member
	all     []zone
	// usable is set if there are few enough zones, and all members understand a span with a zone.
	usable bool
}

type zone struct {
	key     wire.Zone
	members []int // without this node
}

// zoning returns the zones as they are now.
func (s *common) zoning() *zones {
	z := &s.zones
	if v := s.cfg.Members.Version(); !z.known || v != z.version {
		*z = zones{version: v, known: true}
		if s.cfg.Zone != nil {
			z.read(&s.cfg)
		}
	}
	return z
}

func (z *zones) read(cfg *Config) {
	live, name := cfg.Members.Live(), cfg.Zone(cfg.ID)
	z.own = wire.ZoneOf(name)
	if !slices.ContainsFunc(live, func(c effect.Contact) bool { return cfg.Zone(c.ID) != name }) {
		return
	}
	z.of, z.all, z.usable = make([]wire.Zone, len(live)), []zone{{key: z.own}}, true
	for i, c := range live {
		z.of[i] = wire.ZoneOf(cfg.Zone(c.ID))
		if c.ID == cfg.ID {
			continue
		}
		at := slices.IndexFunc(z.all, func(known zone) bool { return known.key == z.of[i] })
		if at < 0 && len(z.all) < zonesMax {
			at, z.all = len(z.all), append(z.all, zone{key: z.of[i]})
		}
		if at < 0 || (cfg.Protocol != nil && cfg.Protocol(c.ID) < wire.ProtocolRoutes) {
			z.usable = false
			continue
		}
		z.all[at].members = append(z.all[at].members, i)
	}
}

// covers reports whether the live member with an index belongs to the zone of a span.
func (z *zones) covers(span wire.Span, i int) bool {
	if z.of == nil {
		return span.Zone == 0 || span.Zone == z.own
	}
	return span.Zone == 0 || span.Zone == z.of[i]
}

// farEvery is the share of digests that go to any member, and not to one of this zone: one in so many. A zone
// whose copy was lost learns of that from them.
const farEvery = 8

// randomPeer returns the index of a live member, mostly of this zone. It may be this node.
func (s *common) randomPeer() int {
	if z := s.zoning(); z.usable && len(z.all[0].members) >= heardFanout && draw.Below(s.cfg.Rand, farEvery) > 0 {
		return z.all[0].members[draw.Below(s.cfg.Rand, len(z.all[0].members))]
	}
	return draw.Below(s.cfg.Rand, len(s.cfg.Members.Live()))
}

// toZones gives each other zone one copy, and passes it on in this one.
func (tr *tree) toZones(now member.Time, p push, from *link) {
	z, at := tr.zoning(), position(tr.cfg.ID)
	for _, other := range z.all[1:] {
		tr.entrust(now, p, other.members, other.key, from)
	}
	if len(z.all[0].members) > 0 {
		tr.spread(now, p, wire.Span{After: at, To: at, Zone: z.own}, from)
	}
}

// entrust gives one of some members all of a zone, or all members if that is 0. They take turns, chunk by chunk.
func (tr *tree) entrust(now member.Time, p push, members []int, key wire.Zone, from *link) {
	turn := scramble(position(p.broadcast.origin.id)) >> 1
	if p.chunk == small {
		turn += p.broadcast.seq / stripeBroadcasts
	} else {
		turn += p.broadcast.seq*uint64(wire.Chunks(p.broadcast.size)) + uint64(p.chunk)
	}
	live := tr.cfg.Members.Live()
	var to *link
	for i := range uint64(min(len(members), 3)) {
		l := tr.links.linkTo(live[members[(turn+i)%uint64(len(members))]])
		if has := l == from || l.peer.ID == p.broadcast.origin.id; !has && (to == nil || (to.busy(p.chunk) && !l.busy(p.chunk))) {
			to = l
		}
	}
	if to != nil {
		at := position(to.peer.ID)
		tr.push(now, to, p, true, wire.Span{After: at, To: at, Zone: key})
	}
}
