package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/estimate"
	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/policy"
	"github.com/hearsay-gossip/hearsay/member"
)

// This file is where findings become decisions. Each function takes one finding of the estimators, and lists all
// that follows from it.

// onStandingQueue reacts to a response that has passed a standing queue. The delay shrinks the window only during a
// verdict, or if this node's own CPU is the cause. A lasting delay that is not the cluster's own is adopted.
func (c *controller) onStandingQueue(now member.Time, p *estimate.Path, took time.Duration) {
	persistent := c.queue.LateFor(now) > c.cfg.Period // a probe has had its turn too
	if persistent {
		c.onPersistentQueue(now)
	}
	if c.verdict.Holds(now) {
		if persistent {
			c.onPersistentCongestion(now)
		} else {
			c.window.Shrink(now)
		}
		if c.drain.OnLate(now, took) {
			c.onDelayOutlastsDrain(now, p, took)
		}
		return
	}
	if c.queuesForCPU(now) && !c.window.Congested(now) {
		c.window.Trim(now)
	} else {
		c.window.Grow(now)
	}
	if !c.backlog.Recent(now) && c.queue.LateFor(now) >= c.paths.AdoptionTime(c.queue.Least()) {
		c.adopt(now, p, c.overall.Mean)
	}
}

// onPersistentQueue makes the node [Delayed].
func (c *controller) onPersistentQueue(now member.Time) {
	c.queue.OnPersistent(now)
	c.tokens.OnDelay(now)
}

// onPersistentCongestion leaves the smallest window and no savings, as in RFC 9002 section 7.6.
func (c *controller) onPersistentCongestion(now member.Time) {
	c.window.Collapse(now)
	c.tokens.Collapse(now)
}

// onSurge reacts to a delay that has grown by a probe period. This is the only place where network delay throttles
// messages without a deficit. Programs rely on it: behind such a delay Broadcast waits, and Stats reports an overload.
func (c *controller) onSurge(now member.Time) {
	if c.surge.ShowsOverload(now) {
		c.verdict.OnSurge(now, c.surge.Delay())
	}
	if c.window.Cautious(now) || (c.surge.Idle(now) && c.verdict.HasFreshEvidence(now)) {
		c.window.OnSurge(now, c.surge.Delay())
	}
}

// onMeasuredDeficit reacts to a deficit that this node has seen on the network itself, and notifies the peers.
func (c *controller) onMeasuredDeficit(now member.Time, trip time.Duration) {
	c.verdict.OnMeasured(now)
	c.onDeficit(now, trip)
}

// onDeficit begins or renews the verdict, and cuts the window.
func (c *controller) onDeficit(now member.Time, trip time.Duration) {
	c.verdict.OnDeficit(now, trip)
	c.window.Cut(now)
	c.drain.OnDeficit(now, trip)
	if !c.queue.AllLate() { // an adopted delay may have been that of a full queue
		c.paths.Disown()
	}
}

// onRefused shrinks the window if retransmissions have used up the savings. More is then lost than arrives, which is
// the only sign of overload on a link with a short queue, or behind the buffers of streams.
func (c *controller) onRefused(now member.Time) {
	full := c.allResponsesWait(now) && c.shortQueue.Steady()
	dry := c.state(now) < Congested && !c.tokens.Fruitless(now, c.queue.LastPrompt())
	rateDecides := c.queue.AllLate() && !c.verdict.Holds(now) // behind a long queue, a deficit would show
	if (full || dry) && !rateDecides {
		c.window.Shrink(now)
	}
	c.tokens.OnRefused(now)
}

// onDelayOutlastsDrain acquits the node, unless the cluster has kept the queue full during the drain.
func (c *controller) onDelayOutlastsDrain(now member.Time, p *estimate.Path, took time.Duration) {
	allPaused := now.Sub(c.arrivals.LastMessage()) > took+estimate.Slack
	conclusive := allPaused || c.verdict.IsStale(now)
	if !conclusive || c.backlog.Recent(now) {
		return
	}
	c.verdict.Acquit()
	c.drain.OnAcquittal(now)
	if allPaused {
		c.adopt(now, p, took)
	}
}

// adopt accepts a delay as the normal round trip of the network.
func (c *controller) adopt(now member.Time, p *estimate.Path, roundTrip time.Duration) {
	c.paths.Adopt(p, roundTrip)
	c.verdict.Acquit()
	c.onPrompt(now)
}

// onPrompt reacts to a prompt response, which shows that no long queue stands at the moment.
func (c *controller) onPrompt(now member.Time) {
	c.queue.OnPrompt(now)
	c.pause.OnPrompt()
	c.surge.OnPrompt()
	c.drain.OnPrompt()
	c.window.OnPrompt()
	if c.stillLoses(now) {
		c.window.PostponeGrowth(now)
	}
	c.window.Grow(now)
	if !c.queue.WasDelayed(now) && !c.backlog.Stands(now) {
		c.scouting = policy.NewScouting(c.cfg.Period)
	}
}

// stillLoses reports whether more is lost than the budget retransmits, as it is when a short queue overflows while
// responses are prompt. That counts only soon after a deficit, since random loss must not keep the window small.
func (c *controller) stillLoses(now member.Time) bool {
	measured := c.verdict.Holds(now) && now.Sub(c.verdict.LastDeficit()) < c.periods(estimate.UnansweredPeriods)
	return measured && c.tokens.RanDry(now, c.cfg.Period) && !c.shortQueue.IsJitter(c.overall.Mean)
}

// onQueueGone forgets a queue and its effects, because a scout has got through in a short round trip.
func (c *controller) onQueueGone(now member.Time, trip time.Duration) {
	period := c.cfg.Period
	c.overall = RoundTrip{}
	c.overall.Add(trip)
	c.paths.ForgetLags(now)
	c.queue = estimate.NewQueue(now, period)
	c.shortQueue = estimate.ShortQueue{}
	c.surge = estimate.NewSurge(period)
	c.datagrams = estimate.NewDeficit(period)
	c.chunks = estimate.NewDeficit(period)

	c.verdict.Reset()
	c.window = policy.NewWindow(period)
	c.tokens.Refill(now)
}
