package swim

import (
	"net/netip"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// SetAddrs says where others reach this node from now on, best first. This node signs a new
// record with the next incarnation, and spreads it.
func (m *Machine) SetAddrs(addrs []netip.AddrPort) {
	if m.leaving.active || slices.Equal(addrs, m.cfg.Addrs) {
		return
	}
	m.cfg.Addrs = addrs
	m.signer.raise()
	m.cfg.Out.Report(effect.Event{Kind: effect.MemberUpdated, ID: m.table.self.ID(), Name: m.table.self.Name(), Claim: m.table.self.claim()})
}

// A member behind address translation, or on a host with several addresses, may advertise an
// address at which no other member reaches it. It still counts as alive while it opens streams to
// the others, which they use as well. The others see the source address of its datagrams, and send
// it that address after each probe that did not reach it directly.

// tellObserved tells the sender of a datagram the address that it came from, if the sender
// does not advertise that and the last probe did not reach it directly.
func (m *Machine) tellObserved(e *entry, from effect.Peer) {
	if e.unreached && from.Lane == effect.Datagram && !e.IsAt(from.Addr.Addr()) {
		e.unreached = false
		m.send.reply(from)
		m.send.observed(from.Addr)
	}
}

// OnObserved handles the report of a member that does not reach this node at its advertised
// address.
func (m *Machine) OnObserved(from effect.Peer, o *wire.Observed) {
	if _, known := m.table.find(from.ID); known && !m.leaving.active && !m.table.self.IsAt(o.Addr.Addr()) {
		m.cfg.Out.Report(effect.Event{Kind: effect.SelfMisplaced, ID: m.table.self.ID(), By: from.ID, Addr: o.Addr})
	}
}
