package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/estimate"
	"github.com/hearsay-gossip/hearsay/member"
)

// Detours tracks whether UDP works. A detour is a datagram that takes a stream because UDP does not reach its peer.
// TCP turns each loss into a delay, so slow detours are no deficit while other datagrams are prompt.
type Detours struct{ *controller }

// OnDetour notes that a datagram to or from a peer takes a stream.
func (c Detours) OnDetour(now member.Time, id member.NodeID) {
	c.paths.Add(id).OnDetour(now)
	c.arrivals.OnDetour(now)
}

// OnDetourBacklog notes that the datagrams to most peers have waited on streams for some time. That is a deficit,
// which the delivery rate would show much later, since the acks wait too.
func (c Detours) OnDetourBacklog(now member.Time, waited time.Duration) {
	hasUDP := now.Sub(c.arrivals.LastDatagram()) < estimate.Slack
	isPrompt := now.Sub(c.queue.LastPrompt()) < c.periods(estimate.FreshPeriods) && !c.shortQueueStands(now)
	if hasUDP && isPrompt { // the link has room, and TCP is only repairing losses
		return
	}
	c.onMeasuredDeficit(now, min(waited, c.cfg.Period))
	c.onPersistentQueue(now)
	c.onPersistentCongestion(now)
}

// Detoured reports whether a datagram to or from a peer has taken a stream since the given time.
func (c Detours) Detoured(id member.NodeID, since member.Time) bool { return c.detoured(id, since) }

func (c *controller) detoured(id member.NodeID, since member.Time) bool {
	p := c.paths.Find(id)
	return p != nil && p.LastDetour() != 0 && p.LastDetour() >= since
}

// LastDatagram returns when the last datagram came by UDP, or 0 if none has.
func (c Detours) LastDatagram() member.Time { return c.arrivals.LastDatagram() }

// AnsweredByDatagram reports whether a response has come by UDP at this moment.
func (c Detours) AnsweredByDatagram(now member.Time) bool {
	return c.arrivals.LastDatagram() == now && c.arrivals.LastResponse() == now
}
