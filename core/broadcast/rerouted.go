package broadcast

import (
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// Rerouted says that datagrams have not reached a member, and now take a stream. What it has not acknowledged is
// sent again at once, since the timeouts have grown while there was no way.
func (m *Machine) Rerouted(now member.Time, id member.NodeID) {
	l, ok := m.links.byID[id]
	if !ok {
		return
	}
	lane := &l.lanes[wire.LaneSmall]
	for n := lane.first; n != lane.unsent; n++ {
		if p := lane.at(n); p.state == sent && !p.again && p.sent < now {
			m.stats.Retransmits++
			lane.repeat(n)
			m.links.wake(l, 0)
		}
	}
}
