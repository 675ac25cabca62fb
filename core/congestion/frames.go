package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// ProgressLasts outlasts the pause between two reports of a frame's progress, also where several streams share a narrow link.
const ProgressLasts = 3 * time.Second

// OnProgress notes that a frame takes seconds. The queue that it causes is not learned as a part of the route.
func (c *Control) OnProgress(now member.Time) {
	if !c.burst.slowFrame.Running(now) {
		c.burst.passed = 0
	}
	c.burst.slowFrame.Start(now, ProgressLasts)
}

// passedPeriods is for how long one prompt answer shows that the link has room. Most pings go to the peers that are slow.
const passedPeriods = 10

// LinkFull reports whether a frame is slow because of this node's own link. If the link of its peer were the slow one, other
// peers would answer promptly.
func (c *Control) LinkFull(now member.Time) bool {
	b := &c.burst
	hasRoom := b.passed != 0 && now.Sub(b.passed) < c.periods(passedPeriods)
	return b.slowFrame.Running(now) && !hasRoom
}
