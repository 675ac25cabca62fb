package broadcast

import (
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// OnProgress says that a slow frame to or from a member has advanced. Without UDP, that is either an overdue chunk or what
// its ack waits behind, so a copy would be wasted.
func (m *Machine) OnProgress(now member.Time, id member.NodeID) {
	if l, ok := m.links.byID[id]; ok {
		l.lanes[wire.LaneBulk].answered = now
	}
}
