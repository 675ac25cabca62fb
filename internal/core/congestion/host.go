package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Host takes what the node's main loop observes, so that a pause or a busy CPU is not blamed on the peers.
// The loop reports how long an input has waited before it handles that input.
type Host struct{ *controller }

// OnPause notes that this node was not running. It is [Starved] until a peer responds promptly, and has to earn its
// retransmissions for some periods.
func (c Host) OnPause(now member.Time) {
	if c.state(now) < Delayed {
		c.queue.OnPause(now)
	}
	c.tokens.Freeze(now, prices[Retry].Leave) // first, so that the savings that an earlier pause froze are released
	c.pause.OnResume(now)
}

// OnWait notes for how long an input has waited for this node.
func (c Host) OnWait(now member.Time, waited time.Duration) {
	counts := c.cpu.OnWait(now, waited)
	if counts && c.lacksCPU(now) { // this node reads less than arrives
		c.onDeficit(now, c.cpu.Delay(now))
		c.onPersistentCongestion(now)
	}
}

// OnPacketWait is OnWait for a packet that this node now handles.
func (c Host) OnPacketWait(now member.Time, waited time.Duration) {
	c.cpu.OnPacket(waited)
	c.OnWait(now, waited)
}

// OnUnread is OnWait for the oldest datagram that this node has not read yet. Call it before a tick, and with 0 after it.
func (c Host) OnUnread(now member.Time, waited time.Duration) {
	c.cpu.OnUnread(waited)
	c.OnWait(now, waited)
}

// OnDatagram notes that a datagram has arrived by UDP.
func (c Host) OnDatagram(now member.Time) {
	c.arrivals.OnDatagram(now)
	c.silence.OnDatagram(now)
	c.pause.OnDatagram(now)
}

// Forget drops what is known about the path to a member.
func (c Host) Forget(id member.NodeID) { c.paths.Remove(id) }
