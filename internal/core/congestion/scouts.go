package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/estimate"
	"github.com/hearsay-gossip/hearsay/member"
)

// Scouts finds out why a peer is silent while this node avoids opening connections. A queue gives late responses in
// the end. If none comes, UDP may be blocked, and only a scout, a ping on a new connection, can tell.
//
// An [Open] node needs no scouts. The budget never refuses a scout, and a scout never ends a verdict.
type Scouts struct{ *controller }

// scoutAfter is the least time for which a peer is silent before it gets a scout. An open node tests a stream after as long.
const scoutAfter = 250 * time.Millisecond

// OnTimeout notes that a peer has not responded to a datagram that was first sent at the given time.
func (c Scouts) OnTimeout(now member.Time, id member.NodeID, sent member.Time) {
	ready := c.scouting.Ready(now, c.arrivals.LastDatagram())
	if ready && c.state(now) != Open && !c.detoured(id, sent.Add(-c.periods(2))) {
		c.scouting.Nominate(id, sent)
	}
}

// Deadline returns from when no queue explains the silence of a peer that has timed out, or [member.Never].
func (c Scouts) Deadline() member.Time {
	switch sent, ok := c.scouting.SilentSince(); {
	case !ok:
		return member.Never
	case c.arrivals.LastAnswered() < sent: // nothing that was sent since has got a response
		return c.responseDue(sent)
	case c.arrivals.LastResponseDetoured(): // other peers respond on streams
		return sent.Add(scoutAfter)
	case !c.shortQueue.LastWaited() && !c.verdict.Throttles(c.arrivals.LastResponse()): // other peers respond at once
		return sent.Add(scoutAfter)
	}
	return member.Never
}

// responseDue returns when a queue would have let some response through after a datagram was sent.
func (c Scouts) responseDue(sent member.Time) member.Time {
	trip := c.arrivals.LastTrip() * 5 / 4
	if c.verdict.Holds(sent) {
		trip = max(trip, min(swing*c.overall.Mean, c.cfg.Period))
	}
	patience := max(trip, scoutAfter) + c.cpu.DelaySince(sent)
	due := max(sent, c.arrivals.LastResponse()).Add(patience)
	// While datagrams come, a block of one direction is less likely than a queue that overflows.
	return min(max(due, c.silence.LastDatagram().Add(patience)), due.Add(c.cfg.Period))
}

// NextScout returns the peer to ping on a new connection, if any. A node calls it in each step.
func (c Scouts) NextScout(now member.Time) (id member.NodeID, ok bool) {
	due := c.Deadline()
	if now >= due || due == member.Never {
		id = c.scouting.TakeCandidate()
	}
	return id, now >= due && c.SpendScout(now)
}

// SpendScout reports whether this node holds back, and if so notes a connection that is opened all the same.
func (c Scouts) SpendScout(now member.Time) bool {
	if c.state(now) == Open {
		return false
	}
	c.scouting.OnSent(now)
	c.tokens.Count(prices[Dial].Cost)
	return true
}

// OnScoutAnswer takes the response to a scout, and reports whether the missing datagrams cannot be waiting in a
// queue. If the scout has taken less than one round trip through the queue, the queue is gone, and is forgotten. If it
// has only overtaken the datagrams, the window stays small, since the link is no faster for streams.
func (c Scouts) OnScoutAnswer(now, sent member.Time) (passed bool) {
	c.scouting.OnScoutResponse()
	overtook := c.arrivals.NewestAnswered() < sent || c.arrivals.LastDatagram() < sent
	stillQueued := c.arrivals.LastResponse() > sent && c.shortQueue.LastWaited()
	quick := now.Sub(sent) < estimate.Slack+c.queue.Least()*3/4 && !stillQueued
	// The queue of a full link is empty for a moment whenever the senders hold back.
	if c.verdict.Holds(now) || !quick {
		return overtook
	}
	c.onQueueGone(now, now.Sub(sent))
	return true
}
