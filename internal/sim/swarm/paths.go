package swarm

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/sim/oracle"
	"github.com/hearsay-gossip/hearsay/sim"
)

// halfFailures are the ops that make links fail in part. The simulator's network applies them.
var halfFailures = []Op{Hole, NoUDP, NoTCP, RefusedTCP, StalledTCP, NAT}

// paths sets the half failures of links, and knows which nodes can still reach each other.
type paths struct {
	*play
	roster *roster

	active []*Fault // half failures and cuts
	links  []link   // [from*nodes+to], by node from 0
}

// link is the state of one direction between two nodes.
type link struct {
	sim.LinkFault
	cut bool
}

func newPaths(p *play, r *roster) *paths {
	return &paths{play: p, roster: r, links: make([]link, p.s.Nodes*p.s.Nodes)}
}

// open begins a half failure, or notes a cut, which the meddler applies.
func (ps *paths) open(f *Fault) {
	ps.active = append(ps.active, f)
	ps.apply()
	ps.oracle.Relinked()
	ps.after(time.Duration(f.For), func() {
		ps.active = slices.DeleteFunc(ps.active, func(other *Fault) bool { return other == f })
		ps.apply()
		ps.oracle.Relinked()
	})
}

// close ends all half failures.
func (ps *paths) close() {
	ps.active = nil
	ps.apply()
}

// apply gives each link the sum of its faults. It must be called again when a node gets another slot.
func (ps *paths) apply() {
	n := ps.s.Nodes
	clear(ps.links)
	for _, f := range ps.active {
		from, to := among(f.From, n), among(f.To, n)
		for i := range ps.links {
			if from[i/n] && to[i%n] && i/n != i%n {
				ps.links[i].add(f)
			}
		}
	}
	for i, l := range ps.links {
		from, to := ps.roster.slots[i/n], ps.roster.slots[i%n]
		ps.c.SetLinkFault([]int{from}, []int{to}, l.LinkFault)
		if l.TCP == sim.TCPRefused {
			ps.firewall(i % n)
		}
	}
}

// firewall tells the checker that streams to a node are refused, also to its identities before a wipe, which
// had the same address.
func (ps *paths) firewall(node int) {
	for slot, of := range ps.roster.nodes {
		if of == node {
			ps.checker.Firewalled(slot)
		}
	}
}

func (l *link) add(f *Fault) {
	switch f.Op {
	case Cut:
		l.cut = true
	case Hole:
		if l.MTU == 0 || f.Size < l.MTU {
			l.MTU = f.Size
		}
	case NoUDP:
		l.NoUDP = true
	case NoTCP:
		l.TCP = sim.TCPDropped
	case RefusedTCP:
		l.TCP = sim.TCPRefused
	case StalledTCP:
		l.TCP = sim.TCPStalled
	case NAT:
		l.NAT = true
	}
}

// mtuMin is the MTU that nodes need for their datagrams: the least of IPv6.
const mtuMin = 1280

// between returns how well two nodes reach each other.
func (ps *paths) between(a, b int) oracle.Link {
	there, back := ps.links[a*ps.s.Nodes+b], ps.links[b*ps.s.Nodes+a]
	switch {
	case there.cut && back.cut:
		return oracle.Severed
	case there == link{} && back == link{}:
		return oracle.Sound
	case carries(there, back, mtuMin):
		return oracle.Usable
	case carries(there, back, 0):
		return oracle.Audible
	}
	return oracle.Broken
}

// carries reports whether one of two nodes can begin an exchange with the other, over TCP or in UDP packets
// of a size.
func carries(there, back link, size int) bool {
	passes := func(l link) bool { return !l.NoUDP && (l.MTU == 0 || l.MTU >= size) }
	dials := func(l link) bool { return l.TCP == 0 && !l.NAT }
	udp := passes(there) && passes(back) && (!there.NAT || !back.NAT)
	fits := func(l link) bool { return l.MTU == 0 || l.MTU >= mtuMin }
	tcp := (dials(there) || dials(back)) && fits(there) && fits(back)
	return !there.cut && !back.cut && (udp || tcp)
}
