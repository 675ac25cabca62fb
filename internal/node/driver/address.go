package driver

import (
	"context"
	"net/netip"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/node/advertise"
	"github.com/hearsay-gossip/hearsay/internal/node/misplaced"
	"github.com/hearsay-gossip/hearsay/member"
)

// place is the address at which other members reach this node. It may change while the node
// runs: a lease ends, a network comes up after the node has started, or a name gets another
// address.
type place struct {
	*protocol
	joins     *joins
	misplaced *misplaced.Watch
	abandon   func(netip.Addr) // closes all streams from an address

	rule  advertise.Rule
	addr  netip.AddrPort
	leads bool      // whether other hosts can reach addr, as far as this one can tell
	uses4 bool      // this node or most members have been seen at an IPv4 address
	next  core.Time // when to look again; never while that is under way, or if the address cannot change
}

// look looks for another address of this node, if it is time to.
func (p *place) look(now core.Time) {
	if now < p.next {
		return
	}
	p.next = member.Never
	p.uses4 = p.uses4 || p.sees4()
	rule, addr, leads, uses4 := p.rule, p.addr, p.leads, p.uses4
	p.background(func(ctx context.Context) func() {
		addr, leads := rule.Again(ctx, addr, leads, uses4)
		return func() { p.found(addr, leads) }
	})
}

// sees4 reports whether this node, or most live members, are reached over IPv4.
func (p *place) sees4() bool {
	if p.addr.Addr().Is4() {
		return p.leads
	}
	on4 := 0
	for i := range p.Machine.Len() {
		if v := p.Machine.Member(i); !v.Claim.State.Gone() && v.Addr.Addr().Is4() {
			on4++
		}
	}
	return 2*on4 > p.Machine.Live()
}

// found takes the address that look has found, if it leads to other hosts. If this host has
// no such address now, the last one stays.
func (p *place) found(addr netip.AddrPort, leads bool) {
	p.next = p.Now().Add(p.rule.Interval())
	if !leads || addr == p.addr || p.leaving != nil {
		return
	}
	p.log.Info("address of this node changed", "from", p.addr, "to", addr)
	p.joins.moved(p.addr, addr)
	p.abandon(p.addr.Addr())
	p.addr, p.leads = addr, true
	p.misplaced.Moved()
	p.Step(&core.Addresses{Addrs: []netip.AddrPort{addr}})
}
