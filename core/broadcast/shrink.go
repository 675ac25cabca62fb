package broadcast

import (
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// A link and an origin take more memory than all else that is known of a member, and most members of a large cluster
// broadcast rarely. This file frees both when no broadcast is kept any more.

// unusedKeep is how many links and origins may stay all the same. In a small cluster, the next broadcast needs each link.
const unusedKeep = starMax

// shrink frees what only the broadcasts in the window have needed.
func (m *Machine) shrink() {
	m.links.shrink()
	if len(m.repairs.origins) > 0 || m.links.relaying() { // these refer to links and origins
		return
	}
	if len(m.links.all) > unusedKeep {
		m.links.dropUnused()
		m.zones.plans = nil
		for _, o := range m.heard.origins {
			o.source = nil
		}
	}
	if m.cfg.Batched && len(m.heard.origins) > unusedKeep { // digests need the origins of messages
		m.heard.dropQuiet()
	}
}

// relaying reports whether a relay waits for its turn, its ack or its report.
func (ls *links) relaying() bool {
	found := len(ls.line) > 0
	ls.eachOpen(func(_ *link, p *piece) { found = found || p.kind == relayPiece })
	return found
}

// dropUnused drops the idle links, except those that have measured their stream or found it silent.
func (ls *links) dropUnused() {
	all := ls.all
	ls.peak = max(ls.peak, len(all))
	ls.all, ls.byID = nil, make(map[member.NodeID]*link) // a map does not shrink
	for _, l := range all {
		if bulk := &l.lanes[wire.LaneBulk]; !l.idle() || bulk.answered != 0 || bulk.silent {
			ls.all, ls.byID[l.peer.ID] = append(ls.all, l), l
		}
	}
}

// dropQuiet keeps only the last number of each member of which no broadcast is missing. [heard.take] goes on from there.
func (h *heard) dropQuiet() {
	if h.ended.crowded() {
		return
	}
	origins, index := h.origins, h.index
	h.origins, h.index = nil, make(map[member.NodeID]*origin)
	for _, o := range origins {
		present := index[o.id] == o
		if present && o.id != h.cfg.ID && o.complete() && !h.ended.crowded() {
			h.ended.add(ending{o.life(), o.base, o.cameAt})
			continue
		}
		h.origins = append(h.origins, o)
		if present {
			h.index[o.id] = o
		}
	}
}
