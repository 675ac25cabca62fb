package broadcast

import (
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/core/draw"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// zonesMax is the most zones that each get a tree. Whoever begins a broadcast sends a copy to each, so more of
// them are taken for racks, and ignored.
const zonesMax = starMax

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
	all     []zone         // the own one first
	// usable is set if there are few enough zones and moves, and all members understand a span with a zone.
	usable bool
	plans  map[planKey][]target // made from these members (tree)
}

type zone struct {
	key     wire.Zone
	members []int // without this node
}

// zoning returns the zones as they are now.
func (s *common) zoning() *zones {
	z := &s.zones
	if v := s.cfg.Members.Version(); s.now >= z.until || v != z.version {
		*z = zones{version: v, until: member.Never}
		if s.cfg.Place != nil {
			z.read(s.now, &s.cfg)
		}
	}
	return z
}

func (z *zones) read(now member.Time, cfg *Config) {
	live, own := cfg.Members.Live(), cfg.Place(cfg.ID)
	z.own = wire.ZoneOf(own.Zone)
	moving := func(p Place) bool { return p.Since != 0 && now.Sub(p.Since) < moveTime }
	if !slices.ContainsFunc(live, func(c effect.Contact) bool { p := cfg.Place(c.ID); return p.Zone != own.Zone || moving(p) }) {
		return
	}
	z.of, z.all, z.usable = make([][2]wire.Zone, len(live)), []zone{{key: z.own}}, true
	moves := 0
	for i, c := range live {
		if c.ID == cfg.ID {
			continue
		}
		p := cfg.Place(c.ID)
		z.of[i][0] = z.add(p.Zone, i)
		if moving(p) {
			z.of[i][1] = z.add(p.Former, i)
			z.until = min(z.until, p.Since.Add(moveTime))
			moves++
		}
	}
	z.usable = z.usable && moves <= len(live)/4 // each of them gets two copies
}

// add adds the live member with an index to a zone.
func (z *zones) add(name string, i int) wire.Zone {
	key := wire.ZoneOf(name)
	switch known := z.find(key); {
	case known != nil:
		known.members = append(known.members, i)
	case len(z.all) < zonesMax:
		z.all = append(z.all, zone{key, []int{i}})
	default:
		z.usable = false
	}
	return key
}

// find returns a zone, or nil.
func (z *zones) find(key wire.Zone) *zone {
	if at := slices.IndexFunc(z.all, func(known zone) bool { return known.key == key }); at >= 0 {
		return &z.all[at]
	}
	return nil
}

// covers reports whether the live member with an index belongs to the zone of a span.
func (z *zones) covers(span wire.Span, i int) bool {
	if z.of == nil {
		return span.Zone == 0 || span.Zone == z.own
	}
	return span.Zone == 0 || slices.Contains(z.of[i][:], span.Zone)
}

// isFar reports whether a member is in another zone.
func (s *common) isFar(id member.NodeID) bool {
	z := s.zoning()
	return z.usable && wire.ZoneOf(s.cfg.Place(id).Zone) != z.own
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
	all := tr.zoning().all
	for i := range all {
		tr.toZone(now, p, &all[len(all)-1-i], from) // the own zone last, since the others have a hop more to go
	}
}

func (tr *tree) toZone(now member.Time, p push, to *zone, from *link) {
	if to.key != tr.zoning().own {
		tr.entrust(now, p, tr.nextHelper(now, p, to.members, func(l *link) bool { return l == from }), to.key)
	} else if at := position(tr.cfg.ID); len(to.members) > 0 {
		tr.spread(now, p, wire.Span{After: at, To: at, Zone: to.key}, from)
	}
}

// toOneZone sends a broadcast of this node whose filter names a zone to that zone, and to the others a notice: its
// content without the payload. That keeps them from asking for it, and from reporting it as missed. toOneZone
// returns false if the broadcast has to go to all.
func (tr *tree) toOneZone(now member.Time, p push) bool {
	z, b := tr.zoning(), p.broadcast
	notice, name := tr.noticeOf(b)
	if notice == nil || !z.usable || tr.isCutFrom(z.find(wire.ZoneOf(name))) {
		return false
	}
	notice.ref()
	defer tr.links.window.unref(notice)
	for i := range z.all {
		switch to := &z.all[i]; {
		case to.key != wire.ZoneOf(name) && !z.hasUnplaced(to):
			tr.toZone(now, push{broadcast: notice, chunk: small, tally: p.tally}, to, nil)
		case b.isShared() && len(tr.helpers(to.key)) > 0:
			tr.share(now, p, to.key)
		default:
			for p.chunk = range b.pieces() {
				tr.toZone(now, p, to, nil)
			}
		}
	}
	return true
}

// cutEnough is how many members stand for a large zone, in which most paths were not tested lately.
const cutEnough = 3

// isCutFrom reports whether this node has no path to a zone, which may be nil. Other zones then need the payload,
// so that its members can get it there.
func (s *common) isCutFrom(to *zone) bool {
	if to == nil || s.cfg.Cut == nil {
		return false
	}
	live, cut := s.cfg.Members.Live(), 0
	for _, i := range to.members {
		if s.cfg.Cut(live[i].ID) {
			cut++
		}
	}
	return cut > 0 && cut >= min(len(to.members), cutEnough)
}

// hasUnplaced reports whether a zone is that of the members without one, and not only the former one of some. They
// may be new members, whose zone is not known yet.
func (z *zones) hasUnplaced(to *zone) bool {
	return to.key == wire.ZoneOf("") && slices.ContainsFunc(to.members, func(i int) bool { return z.of[i][0] == to.key })
}

// noticeOf returns a broadcast without its payload, and the zone that its filter names; nil if it names none.
func (s *common) noticeOf(b *broadcast) (notice *broadcast, zone string) {
	var c wire.Content
	if s.zoning().of == nil || c.Decode(b.content) != nil {
		return nil, ""
	}
	zone, head := c.Filter().Zone, b.content[:b.size-len(c.Payload)]
	if zone == "" || strings.Contains(zone, "*") || len(head)+relayOverhead > s.cfg.PayloadMax {
		return nil, ""
	}
	return &broadcast{origin: b.origin, seq: b.seq, content: head, size: len(head), born: b.born, hops: b.hops, notice: true}, zone
}

// shareOf returns what a peer gets of a broadcast by repair: a notice if that is for another zone. It returns nil if
// there is only a notice, and the peer needs more.
func (s *common) shareOf(b *broadcast, id member.NodeID) *broadcast {
	notice, name := s.noticeOf(b)
	switch {
	case b.notice && notice != nil && s.cfg.Place(id).Zone == name:
		return nil
	case notice != nil && s.isCutFrom(s.zoning().find(wire.ZoneOf(name))): // the peer may have a path there
	case notice != nil && !slices.Contains([]string{"", name}, s.cfg.Place(id).Zone):
		return notice
	}
	return b
}

// neighbor returns a random other member of this zone; nil if there is none, or all are.
func (s *common) neighbor() *effect.Contact {
	z := s.zoning()
	if !z.usable || len(z.all[0].members) == 0 {
		return nil
	}
	return &s.cfg.Members.Live()[z.all[0].members[draw.Below(s.cfg.Rand, len(z.all[0].members))]]
}

// isNoticeForHere reports whether a relay lacks a payload that this node needs: its sender takes it for a member
// of another zone.
func (s *common) isNoticeForHere(r *wire.Relay) bool {
	var c wire.Content
	return r.Notice && (c.Decode(r.Body) != nil || s.Matches(&Filter{Zone: c.Filter().Zone}))
}

// entrust gives a peer, which may be nil, all of a zone, or all members if that is 0. It returns false if the peer
// did not get it.
func (tr *tree) entrust(now member.Time, p push, to *link, key wire.Zone) bool {
	if to == nil {
		return false
	}
	at := position(to.peer.ID)
	return tr.push(now, to, p, true, wire.Span{After: at, To: at, Zone: key})
}

// nextHelper returns the one of some members that is to pass a broadcast on; nil if all are skipped. They take turns,
// chunk by chunk, but one that has less to acknowledge goes first.
func (tr *tree) nextHelper(now member.Time, p push, members []int, skip func(*link) bool) *link {
	turn := scramble(position(p.broadcast.origin.id)) >> 1
	if p.chunk == small {
		turn += p.broadcast.seq / stripeBroadcasts
	} else {
		turn += (p.broadcast.seq*uint64(wire.Chunks(p.broadcast.size)) + uint64(p.chunk)) * stride(len(members))
	}
	live := tr.cfg.Members.Live()
	var to *link
	for i := range uint64(min(len(members), candidatesMax)) {
		l := tr.links.linkTo(live[members[(turn+i)%uint64(len(members))]])
		if l.peer.ID != p.broadcast.origin.id && !skip(l) && (to == nil || l.load(now, p.chunk) < to.load(now, p.chunk)) {
			to = l
		}
		if to != nil && to.load(now, p.chunk) == 0 {
			break
		}
	}
	return to
}

// candidatesMax is among how many members nextHelper chooses.
const candidatesMax = 8

// stride returns a step that visits each of n places once, with consecutive ones far apart: the trees of
// neighbours have the same busy members. It is near n divided by the golden ratio.
func stride(n int) uint64 {
	for step := max(n*618/1000, 1); ; step++ {
		a, b := n, step
		for b > 0 {
			a, b = b, a%b
		}
		if a == 1 {
			return uint64(step)
		}
	}
}
