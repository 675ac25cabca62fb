package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// State is how far a node holds back. Each state also has the restrictions of those before it, so callers compare states.
// The exception is a verdict without a quorum, which only [Control.IsOverloaded] forbids. The package comment has the transitions.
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
	// Starved lets no timeout accuse a member, since answers may be waiting for this node itself.
	Starved
)

// recoveryPeriods is how long Recovery lasts.
const recoveryPeriods = 30

// State returns the present state.
func (c *Control) State(now member.Time) State {
	switch {
	case c.pause.unanswered(now), c.starved(now):
		return Starved
	case c.IsOverloaded(now):
		return Overloaded
	case c.backlogged(now), c.halvings(now) >= congestedHalvings:
		return Congested
	case c.queue.delayed.Running(now):
		return Delayed
	case c.queue.recovery.Running(now), c.pause.lasts(now):
		return Recovery
	}
	return Open
}

// IsOverloaded reports whether the condition of [Overloaded] holds, which [Starved] would hide.
func (c *Control) IsOverloaded(now member.Time) bool {
	return c.queue.delayed.Running(now) && c.deficit.fresh.Running(now)
}

// Rest returns the least pause between two comparisons of one kind. While a queue stands, most differences are writes
// that wait in it. So a comparison begins only when the last one has had twice the time for its two round trips.
func (c *Control) Rest(now member.Time) time.Duration {
	if c.State(now) < Delayed {
		return 0
	}
	if c.backlogged(now) {
		return 4 * c.backlog.delay
	}
	return 4 * max(c.queue.least, c.cfg.Period)
}
