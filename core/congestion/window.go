package congestion

import (
	"math/bits"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// window is the congestion window for messages, as a share of the full one.
type window struct {
	halvings int         // as of resized; from 0 to halvingsMax
	resized  member.Time // when it last shrank, or grew
}

const (
	// halvingsMax leaves a window of 64 KiB one small message. From congestedHalvings on, the node is Congested.
	halvingsMax       = 9
	congestedHalvings = 4
	// A trimmed window still holds hundreds of tiny messages. So it is halved again at trimDelay, and with each doubling of that.
	trimDelay = 250 * time.Millisecond
	// The window is halved at most every shrinkEvery, and doubles every growEvery while answers are prompt.
	shrinkEvery = slack / 2
	growEvery   = 500 * time.Millisecond
)

// Window returns the share of an amount that may be under way to a peer now, and 1 at least.
func (c *Control) Window(now member.Time, full int) int {
	halvings := c.halvings(now)
	if halvings >= congestedHalvings-1 && c.queuesForCPU(now) {
		halvings = max(halvings, congestedHalvings-1+bits.Len64(uint64(c.overall.Mean/trimDelay)))
	}
	return max(full>>halvings, 1)
}

func (c *Control) halvings(now member.Time) int {
	if c.surge.cautious.Running(now) {
		return halvingsMax
	}
	if now.Sub(c.window.resized) >= c.periods(unansweredPeriods) {
		return 0
	}
	return c.window.halvings
}

// shrink halves the window.
func (c *Control) shrink(now member.Time) {
	if now.Sub(c.window.resized) >= shrinkEvery {
		c.window = window{min(c.halvings(now)+1, halvingsMax), now}
	}
}

// trim is shrink without a deficit. It never makes the node Congested, and lets a window grow that does.
func (c *Control) trim(now member.Time) {
	if c.halvings(now) >= congestedHalvings {
		c.grow(now)
		return
	}
	c.shrink(now)
	c.window.halvings = min(c.window.halvings, congestedHalvings-1)
}

// grow doubles the window as often as is due. Behind a short queue answers are prompt although it overflows, so after a
// deficit the time does not count in which more is lost than the budget repeats.
func (c *Control) grow(now member.Time) {
	measured := c.deficit.verdict.Running(now) && now.Sub(c.deficit.cut) < c.periods(unansweredPeriods) // random loss must not keep it small
	loses := measured && c.budget.ranDry(now, c.cfg.Period) && !c.jitters()
	if loses && c.halvings(now) > 0 {
		c.window.resized = max(c.window.resized, now.Add(-shrinkEvery))
	}
	if steps := int(now.Sub(c.window.resized) / growEvery); c.window.halvings > 0 && steps > 0 {
		c.window = window{max(c.halvings(now)-steps, 0), now}
	}
}

// collapse leaves the smallest window, and no savings, as persistent congestion does in RFC 9002 section 7.6.
func (c *Control) collapse(now member.Time) {
	c.window = window{halvingsMax, now}
	c.budget.saved = bucket{at: now}
	c.budget.sizedUntil = now.Add(c.periods(recoveryPeriods))
	c.pause.frozen = 0
}

// RepairWindow is Window for pulls and their answers. Those have no acks, so a deficit would not show, and a delay is enough to keep them small.
func (c *Control) RepairWindow(now member.Time, full int) int {
	if c.queue.delayed.Running(now) {
		return max(full>>halvingsMax, 1)
	}
	return c.Window(now, full)
}
