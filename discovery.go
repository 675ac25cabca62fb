package hearsay

import (
	"github.com/hearsay-gossip/hearsay/internal/node/driver"
	"github.com/hearsay-gossip/hearsay/member"
)

// Discovery lists the members for programs that look for somebody to talk to, or that place
// something on members, such as a hash ring or a load balancer. It leaves out members that are
// dead or have left.
//
// There is one exception. If a quarter of the members go missing at once ([Config.GuardShare]),
// the network is probably cut, and to drop them all may do more harm than to try them in vain.
// So the members that died in that moment are kept, as suspects and with what they published.
// This ends when they come back, half a minute after enough of them are back, or after
// [Config.GuardLimit]. The events [PartitionSuspected] and [PartitionOver] tell when it begins
// and ends; read all members again then.
//
// [Node.Members] always lists what this node itself believes, and sets [Member.Held] for those
// that only Discovery keeps.
type Discovery struct{ node *Node }

// Discovery returns the members to talk to. It has the methods that package ring needs.
func (n *Node) Discovery() *Discovery { return &Discovery{n} }

// Members returns the members to talk to, this node first. The slice is shared and must not be
// changed.
func (d *Discovery) Members() []Member { return d.node.driver.Members().Discovered() }

// LookupID returns a member by its ID; false if it is not one to talk to.
func (d *Discovery) LookupID(id member.NodeID) (Member, bool) {
	m, known := d.node.LookupID(id)
	m, shown := m.Discovered()
	if !known || !shown {
		return Member{}, false
	}
	return m, true
}

// MetaOf returns a copy of what a member publishes, or of what it published when it was last
// heard of. It is nil if the member is not one to talk to.
func (d *Discovery) MetaOf(id member.NodeID) (all map[string][]byte) {
	d.node.driver.Read(func(l *driver.Loop) {
		if m, known := l.Lens.Lookup(id); known {
			if _, shown := m.Discovered(); shown {
				all = l.MetaOf(id)
			}
		}
	})
	return all
}

// Held returns how many dead members are kept; usually 0.
func (d *Discovery) Held() int {
	held := 0
	for _, m := range d.Members() {
		if m.Held {
			held++
		}
	}
	return held
}

// LastMetaOf returns a copy of what a member publishes, or of what it published when it was last
// heard of, also if it is dead. It is nil if the member is unknown or has left.
func (n *Node) LastMetaOf(id member.NodeID) (all map[string][]byte) {
	n.driver.Read(func(l *driver.Loop) {
		if v, known := l.Machine.Lookup(id); known && v.Claim.State != member.Left {
			all = l.MetaOf(id)
		}
	})
	return all
}
