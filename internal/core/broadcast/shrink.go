package broadcast

import (
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/dedup"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/topology"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// A link and an origin take more memory than all else that is known of a member, and most members of a large cluster
// broadcast rarely. This file frees both when no broadcast is kept any more.

// unusedKeep is how many links and origins may stay all the same. In a small cluster, the next broadcast needs each link.
const unusedKeep = topology.StarMax

// shrink frees what only the broadcasts in the window have needed.
func (m *Machine) shrink() {
	m.links.shrink()
	if len(m.repairs.origins) > 0 || m.links.hasOpenRelays() { // these refer to links and origins
		return
	}
	if len(m.links.all) > unusedKeep {
		m.links.dropUnused()
		m.shape.DropPlans()
		for _, o := range m.heard.origins {
			o.source = nil
		}
	}
	if m.cfg.Batched && len(m.heard.origins) > unusedKeep { // digests need the origins of messages
		m.heard.dropQuiet()
	}
}

// hasOpenRelays reports whether a relay waits for its turn, its ack or its report.
func (ls *links) hasOpenRelays() bool {
	found := len(ls.line) > 0
	ls.eachOpen(func(_ *link, p *piece) { found = found || p.Item.kind == relayPiece })
	return found
}

// dropUnused drops the idle links, except those that have measured their stream or found it silent.
func (ls *links) dropUnused() {
	all := ls.all
	ls.peak = max(ls.peak, len(all))
	ls.all, ls.byID = nil, make(map[member.NodeID]*link) // a map does not shrink
	for _, l := range all {
		if bulk := &l.lanes[wire.LaneBulk]; !l.idle() || bulk.LastAck() != 0 || bulk.silent {
			ls.all, ls.byID[l.peer.ID] = append(ls.all, l), l
		}
	}
}

// quietOrigin is what remains of an origin of which no broadcast is kept or missing.
type quietOrigin struct {
	epoch       member.Epoch
	last        uint64
	orderedSeen bool
}

// dropQuiet replaces the origins of other members by quiet ones, where it can.
func (h *heard) dropQuiet() {
	if h.quiet == nil {
		h.quiet = make(map[member.NodeID]quietOrigin)
	}
	origins, index := h.origins, h.index
	h.origins, h.index = nil, make(map[member.NodeID]*origin)
	for _, o := range origins {
		switch {
		case index[o.id] != o: // a past
			h.origins = append(h.origins, o)
		case o.id != h.cfg.ID && o.Complete():
			h.quiet[o.id] = quietOrigin{o.epoch, o.Base(), o.orderedSeen}
		default:
			h.origins, h.index[o.id] = append(h.origins, o), o
		}
	}
}

// indexed returns the origin of a member in the index, into which a quiet one returns first; nil if there is none.
func (h *heard) indexed(id member.NodeID) *origin {
	if q, found := h.quiet[id]; found {
		delete(h.quiet, id)
		o := h.take(dedup.Life{Epoch: q.epoch, ID: id})
		o.startWith(&wire.HeardEntry{Base: q.last}, 0)
		o.orderedSeen, h.index[id] = q.orderedSeen, o
	}
	return h.index[id]
}
