package core

import (
	"net/netip"
	"slices"

	"github.com/hearsay-gossip/hearsay/core/swim"
	"github.com/hearsay-gossip/hearsay/member"
)

// expected is whom a node that has just started has to look for: its seeds, and the members that it
// knew before. The member table does not have them yet, so without this the nodes that start on one
// side of a partition would take themselves for the whole cluster.
type expected struct {
	swim *swim.Machine

	met        bool             // this node has known a member that was not gone
	seeds      []netip.AddrPort // as the driver gave them last
	unresolved bool             // there are further seeds, whose addresses are not known
	refused    []netip.AddrPort // seeds at which no process listens

	former []member.Name // of an earlier epoch; nil once they no longer count
	until  Time          // when that is at the latest
}

// setSeeds takes new seeds, and reports whether they matter.
func (e *expected) setSeeds(in *Seeds) bool {
	e.seeds, e.unresolved = in.Addrs, in.Unresolved
	e.refused = slices.DeleteFunc(e.refused, func(a netip.AddrPort) bool { return !slices.Contains(e.seeds, a) })
	return !e.met || e.former != nil
}

// unreachable notes a failed stream, and reports whether that matters.
func (e *expected) unreachable(in *Unreachable) bool {
	if e.met && e.former == nil || !slices.Contains(e.seeds, in.Addr) {
		return false
	}
	e.refused = slices.DeleteFunc(e.refused, func(a netip.AddrPort) bool { return a == in.Addr })
	if in.Refused {
		e.refused = append(e.refused, in.Addr)
	}
	return true
}

// Unanswered implements [freshness.Node].
func (e *expected) Unanswered() bool {
	return !e.met && (e.unresolved || slices.ContainsFunc(e.seeds, func(a netip.AddrPort) bool { return !slices.Contains(e.refused, a) }))
}

// Unmet implements [freshness.Node]. Each seed that refuses streams stands for one former member
// that has crashed.
func (e *expected) Unmet() []member.Name {
	if e.former == nil {
		return nil
	}
	var met, unmet []member.Name
	refused := slices.Clone(e.refused)
	for i := range e.swim.Len() {
		if v := e.swim.Member(i); v.Standing != member.Silent {
			met = append(met, v.Name)
			refused = slices.DeleteFunc(refused, func(a netip.AddrPort) bool { return a == v.Addr })
		}
	}
	slices.Sort(met)
	for _, name := range e.former {
		if _, found := slices.BinarySearch(met, name); !found {
			unmet = append(unmet, name)
		}
	}
	if len(unmet)-len(refused) < e.swim.Live() {
		return nil
	}
	return unmet
}

// retire stops expecting a former member, and reports whether it was one.
func (e *expected) retire(name member.Name) bool {
	i := slices.Index(e.former, name)
	if i < 0 {
		return false
	}
	e.former = slices.Delete(e.former, i, i+1)
	e.met = e.met || len(e.former) == 0
	return true
}
