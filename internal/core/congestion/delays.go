package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/estimate"
	"github.com/hearsay-gossip/hearsay/member"
)

// Delays tells how long the responses of all peers take, so that callers need no estimators of their own to set
// their timeouts. Its methods change nothing.
type Delays struct{ *controller }

// Overall returns the round trip of the peers that do not lag. Late responses count only if all peers were late.
func (c Delays) Overall() RoundTrip { return c.overall }

// Unqueued reports whether the last response is recent, and has passed no queue.
func (c Delays) Unqueued(now member.Time) bool { return c.unqueued(now) }

// HasDelay reports whether responses take much longer than they once did.
func (c Delays) HasDelay() bool { return c.mayHaveLongQueue() }

// Standing returns the round trip through a queue that has stood for a probe period, or 0 if none has.
func (c Delays) Standing(now member.Time) time.Duration {
	trip := c.detourDelay(now)
	if c.queue.Delayed(now) {
		trip = max(trip, c.queue.Least(), c.overall.Mean)
	}
	return min(trip, c.periods(estimate.UnansweredPeriods))
}

// detourDelay returns the round trip on streams if it is long and all datagrams have to go that way, and otherwise 0.
func (c *controller) detourDelay(now member.Time) time.Duration {
	if !c.arrivals.WithoutUDP(now) {
		return 0
	}
	return c.backlog.LongTrip(now)
}

// SteadyDelay returns the round trip if it has risen in one step and nothing shows a full link, and otherwise 0.
// A queue builds up, so its first late responses are much quicker than the rest. After a route change, even the first
// has taken the longer route in at least one direction.
func (c Delays) SteadyDelay(now member.Time) time.Duration {
	least := c.queue.Least()
	if c.state(now) != Delayed || !c.queue.AllLate() || c.verdict.Holds(now) || c.overall.Mean > 2*least {
		return 0
	}
	return min(least, c.overall.Mean)
}

// QueueDelay returns how much longer than usual a response may take without being lost. It allows for the CPUs, and
// for a short queue that several nodes fill at the same moment.
func (c Delays) QueueDelay(now member.Time) time.Duration { return c.queueDelay(now) }

func (c *controller) queueDelay(now member.Time) time.Duration {
	link := c.shortQueue.Longest()
	lasting := c.queue.AllLate() && c.queue.LateFor(now) > c.periods(estimate.LostPeriods+1)
	if (lasting || c.paths.HasAdopted()) && !c.verdict.Holds(now) { // a queue that this node does not fill swings less
		link = min(link, c.overall.Mean/2)
	}
	return max(c.cpu.Delay(now), link)
}

// CPUDelay returns how long a round trip waits for CPUs if the peer is as busy as this node.
func (c Delays) CPUDelay(now member.Time) time.Duration { return c.cpu.Delay(now) }

// MayBeUnread reports whether a response that arrived before due may still be waiting for this node's CPU, and when
// to look again. Such a response is not lost, and a retransmission would bring further responses into that queue.
func (c Delays) MayBeUnread(now, due member.Time) (again member.Time, unread bool) {
	return c.cpu.MayBeUnread(now, due)
}
