package sim

import (
	"net/netip"

	"github.com/hearsay-gossip/hearsay/internal/core"
)

// Readdress gives a running node another address, of which it learns at once. Packets on their way
// to the old address are lost.
func (c *Cluster) Readdress(i int, addr netip.AddrPort) {
	c.Move(i, addr)
	c.Step(i, &core.Addresses{Addrs: []netip.AddrPort{addr}})
}
