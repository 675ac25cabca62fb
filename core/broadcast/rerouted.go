package broadcast

import (
	"github.com/hearsay-gossip/hearsay/core/congestion"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// Rerouted says that datagrams have not reached a member, and now take a stream. What it has not acknowledged is
// sent again at once, since the timeouts have grown while there was no way. The first datagram is free, like a probe of
// RFC 9002 section 6.2.4, and the budget pays for the rest.
func (m *Machine) Rerouted(now member.Time, id member.NodeID) {
	l, ok := m.links.byID[id]
	if !ok {
		return
	}
	lane, paid := &l.lanes[wire.LaneSmall], m.cfg.PayloadMax
	for n := lane.first; n != lane.unsent; n++ {
		p := lane.at(n)
		if p.state != sent || p.again || p.sent >= now {
			continue
		}
		if int(p.bytes) > paid {
			if !m.cfg.Congestion.Spend(now, congestion.Retry) {
				return
			}
			paid = m.cfg.PayloadMax
		}
		paid -= int(p.bytes)
		m.stats.Retransmits++
		lane.repeat(n)
		m.links.wake(l, 0)
	}
}
