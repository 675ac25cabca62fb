package broadcast

import (
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/topology"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Place is the zone of a member, and the one in which it was before a time.
type Place = topology.Place

// toZones gives each other zone one copy, and passes it on in this one.
func (tr *tree) toZones(now member.Time, p push, from *link) {
	all := tr.layout().Zones()
	for i := range all {
		tr.toZone(now, p, &all[len(all)-1-i], from) // the own zone last, since the others have a hop more to go
	}
}

func (tr *tree) toZone(now member.Time, p push, to *topology.Zone, from *link) {
	if to.Key != tr.layout().Zones()[0].Key {
		tr.entrust(now, p, tr.nextHelper(now, p, to.Members, func(l *link) bool { return l == from }), to.Key)
	} else if len(to.Members) > 0 {
		tr.spread(now, p, topology.Whole(tr.cfg.ID, to.Key), from)
	}
}

// toOneZone sends a broadcast of this node whose filter names a zone to that zone, and to the others a notice: its
// content without the payload. That keeps them from asking for it, and from reporting it as missed. toOneZone
// returns false if the broadcast has to go to all.
func (tr *tree) toOneZone(now member.Time, p push) bool {
	z, b := tr.layout(), p.broadcast
	notice, name := tr.noticeOf(b)
	if notice == nil || !z.UsesZones() || tr.isCutFrom(z.FindZone(wire.ZoneOf(name))) {
		return false
	}
	notice.ref()
	defer tr.links.window.unref(notice)
	for i := range z.Zones() {
		switch to := &z.Zones()[i]; {
		case to.Key != wire.ZoneOf(name) && !z.HasUnplaced(to):
			tr.toZone(now, push{broadcast: notice, chunk: small, tally: p.tally}, to, nil)
		case b.isShared() && len(tr.helpers(to.Key)) > 0:
			tr.share(now, p, to.Key)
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
func (s *common) isCutFrom(to *topology.Zone) bool {
	if to == nil || s.cfg.Cut == nil {
		return false
	}
	live, cut := s.cfg.Members.Live(), 0
	for _, i := range to.Members {
		if s.cfg.Cut(live[i].ID) {
			cut++
		}
	}
	return cut > 0 && cut >= min(len(to.Members), cutEnough)
}

// noticeOf returns a broadcast without its payload, and the zone that its filter names; nil if it names none.
func (s *common) noticeOf(b *broadcast) (notice *broadcast, zone string) {
	var c wire.Content
	if len(s.layout().Zones()) == 0 || c.Decode(b.content) != nil {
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
	case notice != nil && s.isCutFrom(s.layout().FindZone(wire.ZoneOf(name))): // the peer may have a path there
	case notice != nil && !slices.Contains([]string{"", name}, s.cfg.Place(id).Zone):
		return notice
	}
	return b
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
	return tr.push(now, to, p, true, topology.Whole(to.peer.ID, key))
}

// nextHelper returns the one of some members that is to pass a broadcast on; nil if all are skipped. They take turns,
// chunk by chunk, but one that has less to acknowledge goes first.
func (tr *tree) nextHelper(now member.Time, p push, members []int, skip func(*link) bool) *link {
	turn := topology.HelperTurn(p.message(), len(members))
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
