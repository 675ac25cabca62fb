package congestion

import (
	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/estimate"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Traffic takes the pieces that a node sends and the acks that it gets, and finds a deficit in them.
//
// Loss is a deficit only if there is also a sign of a queue, and a growing queue only if this node sends enough to
// cause it. A peer's notice of a deficit counts only behind a queue, and is never passed on.
type Traffic struct{ *controller }

// Delivery is what an ack says.
type Delivery struct {
	Lane   wire.Lane
	Pieces int
	Sent   member.Time // when the last of them was first sent; 0 if that is not known
	Exact  bool        // the ack is for that copy
}

// OnSent notes that a piece was sent which the peer will acknowledge. A peer that may be dead does not count, nor
// does a single detour, which first needs a handshake.
func (c Traffic) OnSent(now member.Time, id member.NodeID, lane wire.Lane, bytes int) {
	c.surge.OnSent(now)
	c.load.OnSent(now, bytes)
	if lane != wire.LaneBulk && c.detoured(id, now.Add(-estimate.Slack)) && !c.arrivals.WithoutUDP(now) {
		return
	}
	if p := c.paths.Find(id); p == nil || !c.silence.IsMute(p) {
		c.deficitOf(lane).OnSent(now)
	}
}

// OnAcked notes a peer's ack for some pieces.
func (c Traffic) OnAcked(now member.Time, id member.NodeID, ack Delivery) {
	isChunk := ack.Lane == wire.LaneBulk
	if isChunk {
		c.onChunkAcked(now, ack.Sent)
	}
	deficit, peers := c.deficitOf(ack.Lane), c.cfg.Peers()
	deficit.OnAcker(id, peers)
	sample, complete := deficit.OnAcked(now, ack.Pieces, ack.Sent, ack.Exact)
	if !complete {
		return
	}
	if isChunk && c.verdict.Holds(now) && ack.Sent < c.verdict.LastDeficit() {
		return // a backlog from before the cut is no news (RFC 9002 section 7.3.2)
	}
	deficit.Add(sample, c.threshold(now))

	queued := c.mayHaveLongQueue() || c.shortQueueStands(now)
	// A stream loses nothing. If some stream is as quick as a datagram, the missing chunks wait for their own connections.
	overtakes := isChunk && deficit.Trip() <= c.overall.Timeout()
	overflows := deficit.ShowsLoss(sample, peers) && queued && !overtakes
	grows := deficit.ShowsGrowth() && c.queue.AllLate() && c.load.Heavy(now)
	if overflows || grows {
		deficit.Clear()
		c.onMeasuredDeficit(now, min(deficit.Trip(), c.overall.Timeout())) // probes do not wait in the buffers of streams
	}
}

func (c Traffic) deficitOf(lane wire.Lane) *estimate.Deficit {
	if lane == wire.LaneBulk {
		return &c.chunks
	}
	return &c.datagrams
}

// onChunkAcked notes that a stream delivers. If it is as quick as a datagram, its ack earns tokens like any other
// response, and so pays for the copies that lost acks cause.
func (c Traffic) onChunkAcked(now, sent member.Time) {
	took, timeout := now.Sub(sent), c.overall.Timeout()
	c.backlog.OnChunkAcked(now, took, timeout)
	c.drain.OnInFlight(now) // streams go on sending what they have taken
	if took <= timeout && !c.verdict.Holds(now) {
		c.earn(now)
	}
}

// threshold returns how much the network must deliver at the present delay.
func (c Traffic) threshold(now member.Time) estimate.Threshold {
	switch trip := c.overall.Mean; {
	case !c.queue.AllLate():
		return estimate.WhilePrompt
	case trip < c.cfg.Period, c.queue.LateFor(now) < 2*trip: // the samples may still be those of a route change
		return estimate.WhileLate
	}
	return estimate.WhileDeep
}

// Notifies reports whether datagrams should tell their receivers that this node has just measured a deficit. If many
// nodes each send a little, few have enough samples for that, and the others would keep the link full.
func (c Traffic) Notifies(now member.Time) bool { return c.verdict.Notifies(now) }

// OnNotice treats the deficit of a peer as this node's own, if this node's responses pass a queue too.
func (c Traffic) OnNotice(now member.Time) {
	c.drain.OnNotice(now)
	slowed := c.verdict.Holds(now) && c.window.Congested(now)
	// A delay that was adopted long ago is that of the route, and the peer has filled some other link.
	isRecent := c.queue.AllLate() || c.queue.WasDelayed(now)
	// Without UDP, only senders measure round trips.
	sharesQueue := (c.mayHaveLongQueue() && isRecent) || c.arrivals.WithoutUDP(now)
	if sharesQueue && !slowed {
		c.onDeficit(now, c.overall.Mean)
	}
}
