package congestion

import (
	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/policy"
	"github.com/hearsay-gossip/hearsay/member"
)

// Throttle tells a sender how much it may have in flight. A window is never empty, so the acks that let it grow keep
// coming. The sender must report when the window holds it back, since the verdict ends otherwise.
type Throttle struct{ *controller }

// Window returns the share of an amount that may be in flight to a peer now, which is at least 1.
func (c Throttle) Window(now member.Time, full int) int {
	if c.queuesForCPU(now) {
		return max(full>>c.window.HalvingsBehindCPU(now, c.overall.Mean), 1)
	}
	return max(full>>c.window.Halvings(now), 1)
}

// RepairWindow is Window for pulls and their responses. They have no acks in which a deficit would show, so a delay
// is enough to keep them small.
func (c Throttle) RepairWindow(now member.Time, full int) int {
	if c.queue.Delayed(now) {
		return max(full>>policy.HalvingsMax, 1)
	}
	return c.Window(now, full)
}

// Cautious reports whether the window is small only because of a surge. No link is known to be full then, so nothing
// is gained by filling datagrams.
func (c Throttle) Cautious(now member.Time) bool {
	return c.window.Cautious(now) && !c.verdict.Holds(now)
}

// Draining reports whether this node's messages wait for the end of a drain.
func (c Throttle) Draining(now member.Time) bool { return c.drain.Running(now) }

// OnHeldBack notes that the window makes a message or its publisher wait.
func (c Throttle) OnHeldBack(now member.Time) { c.verdict.OnHeldBack(now, c.overall.Mean) }
