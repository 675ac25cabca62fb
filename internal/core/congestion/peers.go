package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/estimate"
	"github.com/hearsay-gossip/hearsay/member"
)

// Peers tells how a single peer responds, so that callers can treat a slow or silent member differently from the
// rest. Its methods change nothing.
type Peers struct{ *controller }

// swing is how many times the mean round trip a response may take while a queue fills and empties.
const swing = 3

// Timeout returns how long the response of a peer may take, and false if the peer was never measured.
func (c Peers) Timeout(now member.Time, id member.NodeID) (time.Duration, bool) {
	p := c.paths.Find(id)
	if p == nil {
		return 0, false
	}
	timeout := p.Usual().Timeout()
	if c.window.Halvings(now) > 0 { // a queue swings more than the few responses of one peer show
		timeout = max(timeout, swing*c.overall.Mean)
	}
	if c.lacksCPU(now) {
		timeout = max(timeout, c.queueDelay(now))
	}
	if lag := c.paths.Lag(now, p); lag > 0 {
		return max(timeout, lag+lag/2), true
	}
	return max(timeout, p.Shortest()+c.shortQueue.Margin()), p.Usual().Known()
}

// Shortest returns the shortest round trip of a peer, or a guess if it was not measured.
func (c Peers) Shortest(id member.NodeID) time.Duration {
	if p := c.paths.Find(id); p != nil && p.Shortest() != 0 {
		return p.Shortest()
	}
	return c.paths.Initial()
}

// Timeouts returns for how many timeouts in a row a peer has not responded: pto_count in RFC 9002.
func (c Peers) Timeouts(id member.NodeID) int {
	if p := c.paths.Find(id); p != nil {
		return p.Timeouts()
	}
	return 0
}

// Pace rates how a peer responds to datagrams, compared with the other peers. Each value includes those before it.
type Pace uint8

// The paces.
const (
	// Prompt has not kept this node waiting recently.
	Prompt Pace = iota
	// Stalling has kept it waiting. A missing response is more likely late than lost.
	Stalling
	// Lagging does so again and again. It may only be far, or last in a queue, so writes wait for it, but other peers do not.
	Lagging
	// Slow stops and resumes, as under a CPU quota. Nothing waits for it.
	Slow
)

// Pace rates a peer. No peer is [Slow] while this node itself is delayed.
func (c Peers) Pace(now member.Time, id member.NodeID) Pace { return c.pace(now, c.paths.Find(id)) }

func (c *controller) pace(now member.Time, p *estimate.Path) Pace {
	switch stalls := c.stalls.Of(now, p); {
	case stalls == nil:
		return Prompt
	case !stalls.Repeated():
		return Stalling
	case !stalls.Varies(), c.state(now) >= Delayed:
		return Lagging
	}
	return Slow
}
