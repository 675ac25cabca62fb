package services

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// Two members with one name are either a rebuilt host, whose old process the cluster has not declared dead yet, or
// two running hosts: a conflict. Only time tells which. So a member goes by its ID only once it is a conflict, and
// then it takes a confirmed suspicion to stop offering one of the two.

// conflictAfter is how long two namesakes must have been known, to be a conflict if neither is suspected then. On
// a LAN a silent host is suspected within about 2 s. With less, a rebuilt host may go by its ID; with more, Consul's
// clients see a name twice for longer.
const conflictAfter = 5 * time.Second

// role says what its name does for a node.
type role uint8

const (
	bearer      role = iota // it goes by the name, and the name leads to it
	namesake                // it goes by the name, which leads to another member; that may be its predecessor
	conflicting             // it goes by its ID
	predecessor             // the bearer has taken its place, so no answer shows it
)

// claim is what decides the role of a live member.
type claim struct {
	name    string // empty if the member is gone
	addr    netip.AddrPort
	epoch   uint64
	rival   bool // another member holds the name
	suspect bool
	// confirmed is set for a suspect that is declared dead unless it refutes.
	confirmed bool
}

// tenure is what the catalogue has seen of a member under its present name.
type tenure struct {
	since    time.Time
	conflict bool  // it has been found running beside a namesake
	timer    timer // for conflictAfter
}

func claimOf(m *view.Member) claim {
	if !m.Live() {
		return claim{}
	}
	return claim{
		name: m.Name, addr: m.Addr, epoch: m.Epoch, rival: m.NameConflict, suspect: m.State == member.Suspect, confirmed: m.Confirmed,
	}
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
		if c.name != former.name {
			s.timers.set(&h.tenure.timer, time.Time{})
			h.tenure = tenure{since: s.now, timer: timer{fire: func() { s.settleListing(c.name) }}}
		}
		s.settleListing(former.name)
		s.settleListing(c.name)
	}
}

// settleListing gives each live member that claims a name its role. The bearer is the newest successor of the holder,
// or else the holder.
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
	if len(all) == 1 {
		listed.tenure.conflict = false
	}
	for _, h := range all {
		r := bearer
		if h != listed {
			s.awaitConflict(h, listed)
			r = s.roleBeside(h, listed)
		}
		if r != h.node.role {
			n := *h.node
			n.role = r
			s.set(h.key, &n, h.reach)
		}
	}
}

// awaitConflict notes that two namesakes both run, or sets the timer to look again.
func (s *hosts) awaitConflict(h, listed *host) {
	end := slices.MaxFunc([]time.Time{h.tenure.since, listed.tenure.since}, time.Time.Compare).Add(conflictAfter)
	switch {
	case !s.due(end):
		s.timers.set(&h.tenure.timer, end)
	case !h.claim.suspect && !listed.claim.suspect:
		h.tenure.conflict, listed.tenure.conflict = true, true
	}
}

// roleBeside returns the role of a member whose name leads to another.
func (s *hosts) roleBeside(h, listed *host) role {
	conflict := h.tenure.conflict && listed.tenure.conflict
	succeeded := h != s.self && listed.claim.succeeds(h.claim)
	switch {
	case succeeded && (h.claim.confirmed || !conflict):
		return predecessor
	case conflict:
		return conflicting
	}
	return namesake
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
