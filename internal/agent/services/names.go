package services

import (
	"cmp"
	"net/netip"
	"slices"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// claim is what decides whether a live member is listed under its name. That may be a guess, so it
// never decides what is offered.
type claim struct {
	name    string // empty if the member is gone
	addr    netip.AddrPort
	epoch   uint64
	rival   bool // another member holds the name
	suspect bool
}

func claimOf(m *view.Member) claim {
	if !m.Live() {
		return claim{}
	}
	return claim{name: m.Name, addr: m.Addr, epoch: m.Epoch, rival: m.NameConflict, suspect: m.State == member.Suspect}
}

// succeeds reports whether a member seems to have replaced the holder of its name, as after a host was
// rebuilt. The cluster takes seconds to declare the old process dead. Until then the signs are that it is
// suspected, or that the new one has its address.
func (c claim) succeeds(holder claim) bool {
	ended := holder.suspect || holder.addr == c.addr
	return ended && !c.suspect && c.epoch >= holder.epoch
}

// setClaim gives a host another claim, and settles the listing of its former and its present name.
func (s *hosts) setClaim(h *host, c claim) {
	if former := h.claim; former != c {
		h.claim = c
		s.settleListing(former.name)
		s.settleListing(c.name)
	}
}

// settleListing lists one live member under a name, and the others that claim it under their IDs. That one is
// the newest successor of the holder, or else the holder.
func (s *hosts) settleListing(name string) {
	all := slices.DeleteFunc(slices.Clone(s.byName[fold(name)]), func(h *host) bool { return h.claim.name != name })
	if len(all) == 0 {
		return
	}
	holder := newest(all, func(h *host) bool { return !h.claim.rival })
	if holder == nil { // the event that passes the name on is still to come
		holder = newest(all, func(*host) bool { return true })
	}
	heir := newest(all, func(h *host) bool { return holder != s.self && h != holder && h.claim.succeeds(holder.claim) })
	listed := cmp.Or(heir, holder)
	for _, h := range all {
		alias := h.node.ID
		if h == listed {
			alias = ""
		}
		if alias != h.node.alias {
			n := *h.node
			n.alias = alias
			s.set(h.key, &n, h.reach)
		}
	}
}

// newest returns the wanted host that has started last; nil if none is wanted.
func newest(all []*host, wanted func(*host) bool) (found *host) {
	for _, h := range all {
		if !wanted(h) {
			continue
		}
		if found == nil || cmp.Or(cmp.Compare(found.claim.epoch, h.claim.epoch), compareHosts(h, found)) < 0 {
			found = h
		}
	}
	return found
}
