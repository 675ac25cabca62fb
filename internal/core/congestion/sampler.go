package congestion

import (
	"cmp"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/estimate"
	"github.com/hearsay-gossip/hearsay/member"
)

// Sampler takes the responses to datagrams, and passes their round trips to the estimators.
//
// Every response ends a silence, but not every round trip says something about the network. It is discarded if this
// node was paused meanwhile, if a retransmission by TCP explains it, or if it is short and may belong to an earlier copy.
type Sampler struct{ *controller }

// Measure takes a peer's response to a datagram that was sent only once.
func (c Sampler) Measure(now member.Time, id member.NodeID, sent member.Time) {
	c.measure(now, estimate.Sample{Peer: id, Took: now.Sub(sent), Exact: true})
}

// MeasureRepeated takes a response to a datagram that was sent several times; sent is the time of the last copy. The
// response may be for an earlier copy, so the round trip may be longer than it seems, and counts only if it is long.
func (c Sampler) MeasureRepeated(now member.Time, id member.NodeID, sent member.Time) {
	c.measure(now, estimate.Sample{Peer: id, Took: now.Sub(sent)})
}

// MeasureCopies takes the first response to a datagram that was sent several times. If the earlier copies were lost,
// it comes as soon after the last copy as responses usually do. If it comes later, all copies have waited in a queue,
// and it is for the first copy.
//
// However, a queue keeps the order, so the first copy was lost if the peer has responded to a later datagram.
// Measuring from that copy would add each timeout to the next, which is useful only after a deficit.
func (c Sampler) MeasureCopies(now member.Time, id member.NodeID, first, last member.Time) {
	sent, p := last, c.paths.Find(id)
	overtaken := c.paths.HasLost(now, p, first) && !c.verdict.Holds(now)
	expected := c.state(now) == Delayed // timeouts allow for the delay by now
	waited := p != nil && p.Usual().Known() && now.Sub(last) > p.Usual().Timeout()+estimate.QueueSign
	if waited && !expected && !overtaken {
		sent = first
	}
	c.MeasureRepeated(now, id, sent)
}

// Answered takes a response whose time says nothing, since the peer delays its responses on purpose.
func (c Sampler) Answered(now member.Time, id member.NodeID) {
	c.noteResponse(now, id, now)
	c.onPrompt(now)
	c.earn(now)
}

// noteResponse records that a peer has responded, and returns its path.
func (c Sampler) noteResponse(now member.Time, id member.NodeID, sent member.Time) *estimate.Path {
	p := c.paths.Add(id)
	c.silence.OnResponse(p)
	c.arrivals.OnResponse(now, sent)
	c.scouting.OnResponse(id)
	return p
}

// measure passes a round trip to the estimators. A late response counts even if another peer's response has overtaken
// it. In a cluster with two sites, local peers respond promptly while the link between the sites is full.
func (c Sampler) measure(now member.Time, s estimate.Sample) {
	sent := now.Add(-s.Took)
	overtaken := c.arrivals.LastAnswered() > sent
	p := c.noteResponse(now, s.Peer, sent)
	if sent < c.pause.Resumed() { // the delay was this node's own
		return
	}
	copyDetoured := !s.Exact && p.LastDetour() != 0 && sent.Sub(p.LastDetour()) < c.periods(2)
	detoured := p.LastDetour() >= sent || copyDetoured
	steeredByStreams := c.verdict.Holds(now) && c.arrivals.WithoutUDP(now)
	if detoured && s.Took < c.cfg.Period && !steeredByStreams { // TCP takes 200 ms to repeat a lost segment
		c.earn(now)
		return
	}
	c.updateBaseline(now, p)
	switch {
	case p.IsLate(s.Took):
		c.noteLate(now, p, s)
	case s.Exact || s.Took > cmp.Or(p.Usual().Mean, c.overall.Mean):
		c.notePrompt(now, p, s)
		c.earn(now)
	default:
		c.earn(now)
		return
	}
	waitedAtPeer := overtaken && c.stalls.Of(now, p) != nil
	if !waitedAtPeer && !detoured { // otherwise the datagrams to other peers do not pass the same queue
		c.noteWait(now, p, s)
	}
}

// updateBaseline makes sure that a path has a shortest round trip by which a response can be judged.
func (c Sampler) updateBaseline(now member.Time, p *estimate.Path) {
	if p.Shortest() == 0 {
		queued := c.queueMayBeBuilding(now) || c.verdict.Holds(now)
		c.paths.Guess(p, c.stalls.Reference(), queued)
	}
	// If the node as a whole is delayed, all paths adopt the delay together.
	if c.paths.HasLastingLag(now, p) && !c.queue.Delayed(now) && !c.verdict.Throttles(now) {
		p.AdoptLag()
	}
}

func (c Sampler) noteLate(now member.Time, p *estimate.Path, s estimate.Sample) {
	c.paths.OnLate(now, p, s)
	c.noteStall(now, p, s)
	if !c.verdict.Holds(now) && c.queue.AllLate() {
		c.earn(now)
	}
	if stands := c.queue.OnLate(now, s, c.cfg.Peers()); !stands {
		return
	}
	c.overall.Add(s.Took)
	if c.paths.HasBaseline() && c.surge.OnLate(now, s.Took-p.Shortest(), s.Exact) {
		c.onSurge(now)
	}
	c.onStandingQueue(now, p, s.Took)
}

func (c Sampler) notePrompt(now member.Time, p *estimate.Path, s estimate.Sample) {
	c.paths.OnPrompt(now, p, s.Took, c.overall)
	ownQueue := c.verdict.Throttles(now) && c.queue.WasDelayed(now) // a short queue runs empty while the window is small
	switch {
	case c.backlog.Stands(now): // a longer route would not hold up the streams
		p.PostponeRelearning(now)
	case !ownQueue && !c.frames.LinkFull(now):
		c.paths.Relearn(now, p)
	}
	// With the round trips of a lagging peer no write would be late, so no ping would show that peer to be slow.
	if c.pace(now, p) < Lagging || c.state(now) >= Delayed {
		c.overall.Add(s.Took)
	}
	if c.verdict.Holds(now) {
		c.drain.OnRelief(now, s.Took)
	}
	c.onPrompt(now)
	c.noteStall(now, p, s)
}

func (c Sampler) noteStall(now member.Time, p *estimate.Path, s estimate.Sample) {
	stalled := c.stalls.IsStall(now, p, s, c.shortQueue.Longest()) && c.cfg.Peers() > 1
	if c.pace(now, p) != Slow {
		c.stalls.OnReference(now, s)
	}
	c.stalls.Add(now, p, s, stalled)
}

func (c Sampler) noteWait(now member.Time, p *estimate.Path, s estimate.Sample) {
	c.shortQueue.Add(s.Took-p.Shortest(), p.JustStalled(now), s.Exact)
	if !c.shortQueue.LastWaited() {
		c.frames.OnUnqueued(now)
	}
}
