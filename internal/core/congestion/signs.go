package congestion

import (
	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/estimate"
	"github.com/hearsay-gossip/hearsay/member"
)

// This file names the conditions that combine several estimates, and that several rules use. They change nothing.

// mayHaveLongQueue reports whether responses may be passing a long queue: they are late, or their delay was adopted.
func (c *controller) mayHaveLongQueue() bool { return c.queue.AllLate() || c.paths.HasAdopted() }

// queueMayBeBuilding reports whether the last response is recent and was late. It is too early to slow down, but TCP
// would carry a handshake through the queue long after that has become clear.
func (c *controller) queueMayBeBuilding(now member.Time) bool {
	return c.queue.AnyLate() && now.Sub(c.arrivals.LastResponse()) < c.cfg.Period
}

// allResponsesWait reports whether responses come, and all of them wait at least a little.
func (c *controller) allResponsesWait(now member.Time) bool {
	return c.shortQueue.AllWait() && now.Sub(c.arrivals.LastResponse()) < c.cfg.Period
}

// shortQueueStands reports whether all responses wait, and jitter does not explain that.
func (c *controller) shortQueueStands(now member.Time) bool {
	return c.allResponsesWait(now) && !c.shortQueue.IsJitter(c.overall.Mean)
}

// unqueued reports whether the last response is recent, and has passed no queue.
func (c *controller) unqueued(now member.Time) bool {
	return !c.shortQueue.LastWaited() && now.Sub(c.arrivals.LastResponse()) < c.periods(2)
}

// queuesForCPU reports whether this node sends much while the usual wait of its packets explains the standing queue.
// Neither a route nor cross traffic is the cause then, so more messages in flight would only lengthen the queue.
func (c *controller) queuesForCPU(now member.Time) bool {
	return c.cpu.UsualDelay() >= c.queue.Least() && c.load.Heavy(now)
}

// lacksCPU reports whether a round trip waits for CPUs for a probe period or longer, and datagrams come, but no
// prompt responses. That shows much earlier than a standing queue does.
func (c *controller) lacksCPU(now member.Time) bool {
	hears := now.Sub(max(c.silence.LastDatagram(), c.arrivals.LastResponse())) < c.periods(estimate.UnansweredPeriods)
	nonePrompt := now.Sub(max(c.queue.LastPrompt(), c.pause.Resumed())) > c.periods(3)
	return hears && nonePrompt && c.cpu.Delay(now) >= c.cfg.Period
}

// streamsKeepUp reports whether a chunk has recently been quick, and nothing shows that others wait for the link.
func (c *controller) streamsKeepUp(now member.Time) bool {
	return c.backlog.KeepsUp(now) && !c.verdict.Holds(now)
}

// behindLargeMessages reports whether the streams have a backlog of large messages.
func (c *controller) behindLargeMessages(now member.Time) bool {
	return c.backlog.Stands(now) && c.backlog.HasLargeMessages(now)
}
