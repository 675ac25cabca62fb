package congestion

import "github.com/hearsay-gossip/hearsay/member"

// Drains runs the test that ends a wrong verdict, and takes the events that would falsify its result. A node takes
// part in a drain only while it is delayed and throttles messages, and has no fresh evidence of overload.
type Drains struct{ *controller }

// ProbeRTT begins a drain if one is due, and returns a peer to ping for it, if any. A node calls it in each step.
func (c Drains) ProbeRTT(now member.Time) (id member.NodeID, ping bool) {
	mayBegin := c.drain.Advance(now)
	if mayBegin && c.verdict.Throttles(now) && c.queue.Delayed(now) && !c.verdict.HasFreshEvidence(now) {
		c.drain.Begin(now, c.overall.Mean)
	}
	if !c.drain.TakePing(now) {
		return id, false
	}
	return c.stalls.Reference(), true
}

// Deadline returns when ProbeRTT has something to do.
func (c Drains) Deadline() member.Time { return c.drain.Deadline() }

// SetWall says what the wall clock shows, in nanoseconds since 1970.
func (c Drains) SetWall(now member.Time, wall int64) { c.drain.SetWall(now, wall) }

// OnLeave notes that this node is about to leave. The messages that it has accepted cannot wait for a drain.
func (c Drains) OnLeave(now member.Time) { c.drain.OnLeave(now) }

// OnMessage notes that a message of another member has arrived, so that member is not pausing.
func (c Drains) OnMessage(now member.Time) { c.arrivals.OnMessage(now) }

// OnLateRepair notes that a pull has just moved a message which was lost long ago. The repair of a flood does not
// pause for a drain, so a delay that remains is still the cluster's own.
func (c Drains) OnLateRepair(now member.Time) { c.drain.OnLateRepair(now) }
