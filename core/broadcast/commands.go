package broadcast

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// This file has the methods that core calls to report changes of members, and to read the machine's
// state, as far as they concern several parts or one that the machine does not embed.

// Lost takes note that a member was declared dead.
func (m *Machine) Lost(now member.Time, id member.NodeID) {
	m.away.lost(now, id)
	if o := m.heard.index[id]; o != nil { // no later broadcast will show others the gap
		o.tellLate(now)
	}
}

// Woke takes note that this node did not run for some time.
func (m *Machine) Woke(now member.Time, elapsed time.Duration) { m.away.woke(now, elapsed) }

// OnProbe takes a round trip that the failure detector has measured. It also shows that the member
// hears this node.
func (m *Machine) OnProbe(id member.NodeID, elapsed time.Duration) {
	m.links.probed(id, elapsed)
	m.away.answered(m.now, id) // m.now may be old, which only makes the first digest due sooner
}

// Recovered says that a suspect has answered.
func (m *Machine) Recovered(now member.Time, id member.NodeID) {
	if l, ok := m.links.byID[id]; ok {
		m.links.restartBulk(now, l)
	}
}

// Forget takes note that a member is no longer in the member table. The machine still remembers
// which of its broadcasts have come. The member may come back in the same epoch: a full table may
// forget one that is only away, and an old packet may list one again.
func (m *Machine) Forget(now member.Time, id member.NodeID) {
	m.away.forget(id)
	m.directs.forget(id)
	m.heard.forget(now, id)
}

// Freed returns how often a message of this node has made room for others. While the number
// stays the same, a message that was refused with [ErrBackpressure] would be refused again.
func (m *Machine) Freed() uint64 { return m.receipts.freed + m.directs.freed }

// RoundTrip returns the mean round trip to peers; 0 if none was measured.
func (m *Machine) RoundTrip() time.Duration { return m.links.rtt.Mean }
