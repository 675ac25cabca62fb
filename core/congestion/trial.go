package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// trial tests a delay that has become the usual one while the smallest windows were in use. It may be a queue that these keep
// filled. If they grew with the answers that now seem prompt, a longer queue would be learned next, until it overflows.
// Only a queue answers more traffic with more delay or loss. So the window doubles after a round that shows
// neither. After any other round it halves, and stays for a while.
type trial struct {
	usedUntil member.Time // see OnHeldBack

	// These hold while limit > 0.
	limit          time.Duration // a little more than the mean round trip at the beginning
	holdUntil      member.Time   // the window does not grow before
	passed         member.Time   // when the trial began, or a round last went well
	answered, lost int           // packets of this round, which began when the window was resized
}

// holdPeriods is how long the window stays. A round that fails makes the messages of a second or two late.
const holdPeriods = 10

// OnHeldBack notes that the window has made a datagram wait, while other nodes were sending, too.
func (c *Control) OnHeldBack(now member.Time) {
	if !c.OnTrial(now) {
		c.trial = trial{}
	}
	c.trial.usedUntil = now.Add(c.periods(holdPeriods))
}

// OnTrial reports whether the usual delay may be a queue that many nodes keep filled. That ends when nothing is
// held back, the window has grown for several rounds, or the delay has halved.
func (c *Control) OnTrial(now member.Time) bool {
	t := &c.trial
	return t.limit > 0 && now < t.usedUntil && c.halvings(now) > thriftyHalvings && 3*c.overall.Mean >= t.limit
}

// beginTrial expects no more delay than a route may have, or than was learned. A full queue would pass any longer limit.
func (c *Control) beginTrial(now member.Time) {
	c.expect(now, min(c.overall.Mean, max(routeMax, c.queue.learned)))
}

func (c *Control) expect(now member.Time, mean time.Duration) {
	c.trial = trial{usedUntil: c.trial.usedUntil, limit: mean + mean/4, holdUntil: now.Add(c.periods(holdPeriods)), passed: now}
}

// tryWindow counts an answer for the trial, and resizes the window at the end of a round.
func (c *Control) tryWindow(now member.Time) {
	t, q := &c.trial, &c.queue
	t.answered++
	if now.Sub(q.resized) < max(growEvery, 2*t.limit) {
		return
	}
	overflows := 2*t.lost > t.answered && c.overall.Mean > routeMax // a full queue grows no longer
	failed := c.overall.Mean > t.limit || overflows
	t.answered, t.lost = 0, 0
	switch {
	case failed && !overflows && now.Sub(t.passed) >= c.learnAfter(t.limit): // this node's window is not the cause
		c.expect(now, c.overall.Mean)
	case failed:
		c.shrink(now)
		t.holdUntil = now.Add(c.periods(holdPeriods))
	case now < t.holdUntil:
		q.resized, t.passed = now, now
	default:
		c.grow(now, 1)
		t.passed = now
	}
}
