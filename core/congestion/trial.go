package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// trial tests a delay that has become the usual one while the smallest windows were in use. It may be a queue that these keep
// filled. If they grew with the answers that now seem prompt, a longer queue would be learned next, until it overflows.
// Only a queue answers more traffic with more delay or loss. So the window doubles after a round in which neither
// has grown. After any other round it halves, and stays for a while.
type trial struct {
	usedUntil member.Time // see OnHeldBack

	// These hold while limit > 0.
	limit     time.Duration // the longest round trip that is expected with the smallest window
	holdUntil member.Time   // the window does not grow before
	passed    member.Time   // when the trial began, or a round last went well
	good, bad int           // packets of this round, which began when the window was resized
}

const (
	// goodShare is how many packets of a round must be in time for each that is late or lost.
	goodShare = 3
	// holdPeriods is how long the window stays. A round that fails makes the messages of a second or two late.
	holdPeriods = 10
)

// OnHeldBack notes that the window has made a datagram wait for those to other peers.
func (c *Control) OnHeldBack(now member.Time) { c.trial.usedUntil = now.Add(c.periods(holdPeriods)) }

// onTrial reports whether a trial sizes the window. It ends when nothing is held back, the window has grown for
// several rounds, or the delay has halved.
func (c *Control) onTrial(now member.Time) bool {
	t := &c.trial
	if now >= t.usedUntil || c.halvings(now) <= thriftyHalvings || 3*c.overall.Mean < t.limit {
		t.limit = 0
	}
	return t.limit > 0
}

func (c *Control) beginTrial(now member.Time) {
	limit := min(c.overall.Timeout(), 2*c.overall.Mean)
	c.trial = trial{usedUntil: c.trial.usedUntil, limit: limit, holdUntil: now.Add(c.periods(holdPeriods)), passed: now}
}

// tryWindow counts a round trip for the trial, and resizes the window at the end of a round.
func (c *Control) tryWindow(now member.Time, took time.Duration) {
	t, q := &c.trial, &c.queue
	if took <= t.limit {
		t.good++
	} else {
		t.bad++
	}
	if now.Sub(q.resized) < max(growEvery, 2*t.limit) {
		return
	}
	failed := t.good < goodShare*t.bad
	t.good, t.bad = 0, 0
	switch {
	case failed && now.Sub(t.passed) >= c.learnAfter(t.limit): // the delay has grown again, and not by this node's window
		c.beginTrial(now)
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
