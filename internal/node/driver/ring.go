package driver

import (
	"net/netip"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
)

// SetRing gives a new ring to all parts that rest on keys.
func (d *Driver) SetRing(ring *seal.Ring) error {
	return d.streams.SetRing(ring, d.Box.SetRing, func(id member.NodeID) (netip.AddrPort, bool) {
		m, known := d.Members().LookupID(id)
		return m.Addr, known
	})
}
