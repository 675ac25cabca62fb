// Package misplaced warns of members that cannot be reached at the address that they advertise.
//
// The datagrams of a member may come from another address than the one that it advertises. With
// address translation, or several interfaces, that is normal. It is a problem only if the member
// cannot be reached.
package misplaced

import (
	"log/slog"
	"net/netip"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/member"
)

// sharedInterval is how often the addresses of members are compared. Two members have the same
// address for a short time if a node restarts with a new identity, so a warning needs two
// comparisons in a row.
const sharedInterval = 30 * time.Second

// Watch compares the addresses that members advertise with the sources of their datagrams. It
// belongs to the goroutine that drives the machine.
type Watch struct {
	Machine *core.Machine
	Log     *slog.Logger
	Count   uint64 // how often a member could not reach this node at its address

	told    bool                     // a warning about the present address of this node was logged
	last    core.Peer                // sender of the latest datagram
	sources map[member.NodeID]source // of members whose datagrams come from another address

	next   core.Time               // when to compare the addresses of members
	shared map[netip.AddrPort]bool // addresses that several live members had at the last comparison; true: a warning was logged
}

// source is where the datagrams of a member come from.
type source struct {
	addr netip.Addr
	told bool // a warning about the member was logged
}

// Heard notes who has sent the latest datagram, and from where.
func (w *Watch) Heard(from core.Peer) { w.last = from }

// Moved notes that this node advertises another address.
func (w *Watch) Moved() { w.told = false }

// Forget forgets a member.
func (w *Watch) Forget(id member.NodeID) { delete(w.sources, id) }

// Look checks the source of the latest datagram and, if it is time to, compares the addresses of
// all members.
func (w *Watch) Look(now core.Time) {
	w.compareSource()
	if now >= w.next {
		w.next = now.Add(sharedInterval)
		w.findShared()
	}
}

// compareSource checks the source of the latest datagram only. That is cheap, and in time covers
// all members.
func (w *Watch) compareSource() {
	from := w.last
	w.last = core.Peer{}
	v, known := w.Machine.Lookup(from.ID)
	if !known || from.ID == w.Machine.Member(0).ID {
		return
	}
	if v.Record.IsAt(from.Addr.Addr()) {
		delete(w.sources, from.ID)
		return
	}
	if w.sources == nil {
		w.sources = make(map[member.NodeID]source)
	}
	if w.sources[from.ID].addr != from.Addr.Addr() {
		w.sources[from.ID] = source{addr: from.Addr.Addr()}
	}
}

// Suspected warns, once for each, of suspects whose datagrams came from another address than they
// advertise.
func (w *Watch) Suspected(id member.NodeID) {
	from, elsewhere := w.sources[id]
	v, known := w.Machine.Lookup(id)
	if !known || !elsewhere || from.told {
		return
	}
	w.Log.Warn("member cannot be reached at its advertised address; its packets come from another one: set --advertise on it",
		"peer", string(v.Name), "addr", v.Addr, "source", from.addr)
	from.told = true
	w.sources[id] = from
}

// Self takes note that a member cannot reach this node at its address, but gets its datagrams
// from another one. It logs one warning for each address of this node.
func (w *Watch) Self(by member.NodeID, source netip.Addr) {
	w.Count++
	if w.told {
		return
	}
	w.told = true
	v, _ := w.Machine.Lookup(by)
	w.Log.Warn("another member cannot reach this node at the address that this node advertises; its packets come from another address: set Advertise (--advertise) to an address that leads here",
		"addr", w.Machine.Member(0).Addr, "source", source, "peer", string(v.Name))
}

// findShared logs a warning if two live members advertise the same address.
func (w *Watch) findShared() {
	first := make(map[netip.AddrPort]core.View, w.Machine.Len())
	shared := make(map[netip.AddrPort]bool)
	for i := range w.Machine.Len() {
		v := w.Machine.Member(i)
		// A suspect counts only if its datagrams came from elsewhere; else it may be a former
		// process, which the other has replaced.
		if _, elsewhere := w.sources[v.ID]; v.Claim.State != member.Alive && (v.Claim.State != member.Suspect || !elsewhere) {
			continue
		}
		addr := v.Addr
		other, taken := first[addr]
		if !taken {
			first[addr] = v
			continue
		}
		warned, before := w.shared[addr]
		if before && !warned {
			w.Log.Warn("two members advertise the same address: set --advertise on one of them", "addr", addr,
				"peer", string(other.Name), "source", w.sourceOf(&other), "other", string(v.Name), "other_source", w.sourceOf(&v))
		}
		shared[addr] = before
	}
	w.shared = shared
}

// sourceOf returns the address from which the datagrams of a member come.
func (w *Watch) sourceOf(v *core.View) netip.Addr {
	if from, elsewhere := w.sources[v.ID]; elsewhere {
		return from.addr
	}
	return v.Addr.Addr()
}
