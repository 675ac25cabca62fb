package congestion

import (
	"cmp"
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/index"
	"github.com/hearsay-gossip/hearsay/member"
)

// Config has the timing of the failure detector. Both durations are required.
type Config struct {
	Period  time.Duration // of probes
	Timeout time.Duration // of a probe: the longest round trip that is expected of a peer
	Peers   func() int    // returns how many other members are live; nil stands for several
}

// Control is the congestion control of one node. Not for concurrent use.
type Control struct {
	cfg     Config
	paths   index.Table[path] // of the peers that were measured, or are silent
	overall RoundTrip         // of all peers, without single late or slow ones
	typical time.Duration     // see noteTypical
	beside  answer            // the last one of a peer that is not slow; see noteStall
	pause   pause
	wait    wait
	backlog backlog
	burst   burst
	silence silence
	scouts  scouts
	queue   queue
	deficit deficit
	load    load
	surge   surge
	window  window
	drain   drain
	budget  budget

	detouring effect.Timer // a datagram has lately taken a stream
	received  member.Time  // when a real one came last

	emptied   member.Time // when a scout last found the queue gone
	measured  bool        // an answer was prompt, so a later one shows that the delay has grown
	fallbacks uint64
}

// New returns the control of a node that has measured nothing, and has a full budget.
func New(now member.Time, cfg Config) *Control {
	if cfg.Peers == nil {
		cfg.Peers = func() int { return 2 }
	}
	return &Control{cfg: cfg, queue: queue{prompt: now, initial: cfg.Timeout}, budget: budget{saved: bucket{reserve, now}}}
}

func (c *Control) periods(n int) time.Duration { return time.Duration(n) * c.cfg.Period }

// Measure takes the answer of a peer to a datagram that was sent once, at a time.
func (c *Control) Measure(now member.Time, id member.NodeID, sent member.Time) {
	c.measure(now, id, sent, true)
}

// MeasureRepeated takes an answer to a datagram that was sent several times, and last at a time. It may be the answer to
// an earlier copy, so the round trip may be longer than it seems, and counts only if it is long.
func (c *Control) MeasureRepeated(now member.Time, id member.NodeID, sent member.Time) {
	c.measure(now, id, sent, false)
}

// MeasureCopies takes the first answer to a datagram that was sent several times. If the earlier copies were lost, it
// comes as soon after the last one as answers usually do. If it comes later, all have waited in a queue, and it answers the first.
// But a queue keeps the order, so the first was lost if the peer has answered a later datagram. To measure from that copy would
// add each timeout to the next one, which is useful only after a deficit.
func (c *Control) MeasureCopies(now member.Time, id member.NodeID, first, last member.Time) {
	sent, p := last, c.paths.Find(id)
	overtaken := c.lagOf(now, p).hasLost(first) && !c.deficit.verdict.Running(now)
	expected := c.State(now) == Delayed // timeouts allow for the delay by now
	if !expected && !overtaken && p != nil && p.usual.Known() && now.Sub(last) > p.usual.Timeout()+queueSign {
		sent = first
	}
	c.MeasureRepeated(now, id, sent)
}

func (c *Control) measure(now member.Time, id member.NodeID, sent member.Time, exact bool) {
	p, took := c.paths.Add(id), now.Sub(sent)
	c.endSilence(id, p)
	overtaken := c.burst.sent > sent
	copyDetoured := !exact && p.detoured != 0 && sent.Sub(p.detoured) < c.periods(2)
	detoured := p.detoured >= sent || copyDetoured
	steeredByStreams := c.deficit.verdict.Running(now) && c.withoutUDP(now)
	c.burst.noteAnswer(now, sent)
	switch {
	case sent < c.pause.resumed: // the delay was this node's own
		return
	case detoured && took < c.cfg.Period && !steeredByStreams: // TCP takes 200 ms to repeat a lost segment, which is no sign of a queue
		c.earn(now)
		return
	case c.judge(now, p, took):
		c.onLate(now, id, p, took, exact)
	case exact || took > cmp.Or(p.usual.Mean, c.overall.Mean):
		c.onPrompt(now, id, p, took, exact)
		c.earn(now)
	default:
		c.earn(now)
		return
	}
	if own := overtaken && c.stallsOf(now, p) != nil; !own && !detoured { // otherwise others do not pass that queue
		c.burst.noteWait(took-p.shortest, p.stalls != nil && p.stalls.last == now, exact)
	}
}

// Answered takes an answer whose time says nothing, since the peer delays its answers on purpose.
func (c *Control) Answered(now member.Time, id member.NodeID) {
	c.endSilence(id, c.paths.Add(id))
	c.burst.noteAnswer(now, now)
	c.notePrompt(now)
	c.earn(now)
}

// OnDetour notes that a datagram goes to a peer on a stream, or has come from it on one.
func (c *Control) OnDetour(now member.Time, id member.NodeID) {
	c.paths.Add(id).detoured = now
	c.detouring.Start(now, c.periods(unansweredPeriods))
}

// withoutUDP reports whether this node's datagrams take streams, and no real one has lately come.
func (c *Control) withoutUDP(now member.Time) bool {
	return c.detouring.Running(now) && now.Sub(c.received) >= c.periods(2)
}

// Detoured reports whether datagrams of a peer have taken a stream since a time.
func (c *Control) Detoured(id member.NodeID, since member.Time) bool {
	p := c.paths.Find(id)
	return p != nil && p.detoured != 0 && p.detoured >= since
}

// OnStreamAnswer takes the answer to a ping on a stream, and reports whether it was prompt. Then no queue stands,
// even if no datagram gets through. The ping may have had to wait for a handshake.
func (c *Control) OnStreamAnswer(now, sent member.Time) (prompt bool) {
	const trips = 3 // of TCP, TLS and the ping
	prompt = !c.queue.delayed.Running(now) && !c.pause.unanswered(now) && now.Sub(sent) < 2*slack+trips*c.overall.Timeout()
	if prompt {
		c.backlog.passed = sent
		c.queue.prompt, c.budget.unproven, c.silence = now, 0, silence{}
		saved := c.purse(now, false) // without UDP each probe needs a connection, which is useful work then
		saved.tokens = max(saved.tokens, min(saved.tokens+prices[Dial].cost, reserve))
	}
	return prompt
}

// Deadline returns when [Control.NextScout] or [Control.ProbeRTT] has something to do.
func (c *Control) Deadline() member.Time { return min(c.scoutDue(), c.drain.deadline()) }

// Forget drops what is known of the path to a member.
func (c *Control) Forget(id member.NodeID) { c.paths.Remove(id) }

// Status says how a node stands.
type Status struct {
	// Since is when the node fell back to plain gossip; member.Never unless there is evidence of a deficit, or it was just paused.
	Since member.Time
	// Delay is the shortest round trip since then.
	Delay time.Duration
	// Budget is how many packets of extra work the node may send now.
	Budget int
	// Spent and Refused count the packets of extra work that were sent, and those that were not.
	Spent, Refused uint64
	// Fallbacks counts how often the node has fallen back.
	Fallbacks uint64
}

// Status returns how this node stands.
func (c *Control) Status(now member.Time) Status {
	later := *c // reading must change nothing
	b, q := &c.budget, &c.queue
	s := Status{Since: member.Never, Budget: int(later.purse(now, c.State(now) >= Congested).tokens), Spent: b.spent, Refused: b.refused, Fallbacks: c.fallbacks}
	fellBack := q.delayed.Running(now) && c.deficit.verdict.Running(now)
	long := c.surge.reported.Running(now) && c.burst.answered.Sub(c.burst.sent) >= c.cfg.Period
	if fellBack || long || c.pause.unanswered(now) {
		s.Since, s.Delay = q.since, q.least
	} else if c.backlogged(now) {
		s.Since, s.Delay = c.backlog.since, c.backlog.delay
	}
	return s
}
