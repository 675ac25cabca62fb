package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// State is how far a node holds back. Each state also has the restrictions of those before it, so callers compare states.
// The exception is declaring a member dead without a quorum, which only [Gauge.IsOverloaded] forbids.
// The package comment has the transitions.
type State uint8

// The states.
const (
	// Open has no restriction but the budget.
	Open State = iota
	// Recovery follows the later states. Late probes open no connections, and cleanup waits. The peers were probably held
	// up, too, and if all caught up at once, the queue would be back.
	Recovery
	// Delayed stops optional work: connections, digests, most questions, and the judging of paths.
	Delayed
	// Congested slows messages down, and gives resends the pace of plain gossip.
	Congested
	// Overloaded lets no suspicion run out, since the link may lose the refutation.
	Overloaded
	// Starved lets no timeout accuse a member, since responses may be waiting for this node itself.
	Starved
)

// state derives the state. No other function does, and the result is never stored.
func (c *controller) state(now member.Time) State {
	switch {
	case c.pause.Unanswered(now), c.lacksCPU(now):
		return Starved
	case c.overloaded(now):
		return Overloaded
	case c.backlog.Stands(now), c.window.Congested(now):
		return Congested
	case c.queue.Delayed(now):
		return Delayed
	case c.queue.WasDelayed(now), c.pause.Recent(now):
		return Recovery
	}
	return Open
}

func (c *controller) overloaded(now member.Time) bool {
	return c.queue.Delayed(now) && c.verdict.HasFreshEvidence(now)
}

// Gauge tells the rest of the node how far it must hold back. Its methods change nothing.
type Gauge struct{ *controller }

// State returns the present state.
func (c Gauge) State(now member.Time) State { return c.state(now) }

// IsOverloaded reports whether the condition of [Overloaded] holds, which [Starved] would hide.
func (c Gauge) IsOverloaded(now member.Time) bool { return c.overloaded(now) }

// Rest returns the least pause between two comparisons of one kind. While a queue stands, most differences are writes
// that wait in it. So a comparison begins only when the last one has had twice the time for its two round trips.
func (c Gauge) Rest(now member.Time) time.Duration {
	if c.state(now) < Delayed {
		return 0
	}
	if c.backlog.Stands(now) {
		return 4 * c.backlog.Delay()
	}
	return 4 * max(c.queue.Least(), c.cfg.Period)
}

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
func (c Gauge) Status(now member.Time) Status {
	saved, thrift := c.tokens.Balance(now)
	s := Status{Since: member.Never, Budget: saved, Fallbacks: c.verdict.Fallbacks()}
	s.Spent, s.Refused = c.tokens.Totals()
	if c.state(now) >= Congested {
		s.Budget = thrift
	}
	fellBack := c.queue.Delayed(now) && c.verdict.Holds(now)
	surged := c.surge.Recent(now) && c.arrivals.LastTrip() >= c.cfg.Period
	if fellBack || surged || c.pause.Unanswered(now) {
		s.Since, s.Delay = c.queue.Since(), c.queue.Least()
	} else if c.backlog.Stands(now) {
		s.Since, s.Delay = c.backlog.Since(), c.backlog.Delay()
	}
	return s
}
