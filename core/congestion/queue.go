package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// queue finds a queue that all packets of this node pass: before its link, or before its CPU. As in CoDel (RFC 8289), a queue
// stands if even the shortest delay is long. One slow peer is no such queue, so two must be late, and none prompt.
type queue struct {
	prompt member.Time   // when the last prompt answer came
	first  member.NodeID // the first peer that was late since; zero if none was
	second bool          // another one was late, too
	least  time.Duration // the shortest of those late round trips
	began  member.Time   // when the first of them began

	halvings int         // of the window, as of resized; from 0 to halvingsMax
	resized  member.Time // when it last shrank, or grew

	// The node is overloaded from fellBack until a prompt answer that comes after holdUntil, and at most until giveUp.
	fellBack, holdUntil, giveUp member.Time
	fallbacks                   uint64

	waryUntil member.Time
	learned   time.Duration // see learn
}

const (
	// halvingsMax leaves a window of 64 KiB one small message. From thriftyHalvings on, the budget is that of plain gossip.
	halvingsMax     = 9
	thriftyHalvings = 4
	// The window is halved at most every shrinkEvery, and doubles every growEvery while answers are prompt.
	shrinkEvery = slack / 2
	growEvery   = 500 * time.Millisecond
	// unansweredPeriods is how long a queue counts if nobody answers. A node probes at least once in eight periods.
	unansweredPeriods = 10
	// waryPeriods is how long a node remembers that it was overloaded; see Wary.
	waryPeriods = 30
)

// noteLate notes a late answer, and reports whether the queue stands.
func (c *Control) noteLate(now member.Time, id member.NodeID, took time.Duration) bool {
	q := &c.queue
	if q.first.IsZero() {
		q.first, q.least, q.began = id, took, now.Add(-took)
	}
	q.second, q.least = q.second || id != q.first, min(q.least, took)
	without := now.Sub(max(q.prompt, q.began)) // the time in which nothing was asked shows no queue
	// Jitter makes some answers late, too. So there must have been the time for a prompt one.
	if !q.second || without < max(slack, min(2*q.least, c.cfg.Period)) {
		return false
	}
	c.shrink(now)
	if without > c.cfg.Period { // a probe has had its turn, too
		c.fallBack(now)
	}
	return true
}

// building reports whether a queue may be building up: the last answer was late. It is too early to
// slow down, but TCP would carry a handshake through the queue long after that has become clear.
func (c *Control) building(now member.Time) bool {
	return !c.queue.first.IsZero() && now.Sub(c.burst.answered) < c.cfg.Period
}

// shrink halves the window.
func (c *Control) shrink(now member.Time) {
	if q := &c.queue; now.Sub(q.resized) >= shrinkEvery {
		q.halvings, q.resized = min(c.halvings(now)+1, halvingsMax), now
	}
}

func (c *Control) fallBack(now member.Time) {
	q := &c.queue
	if !c.Overloaded(now) {
		q.fellBack = now
		q.fallbacks++
	}
	q.holdUntil, q.giveUp = now.Add(c.cfg.Period), now.Add(c.periods(unansweredPeriods))
	q.halvings, q.resized, q.waryUntil = halvingsMax, now, now.Add(c.periods(waryPeriods))
	c.budget.saved, c.budget.sizedUntil, c.pause.frozen = bucket{at: now}, q.waryUntil, 0
}

func (c *Control) notePrompt(now member.Time) {
	q := &c.queue
	q.prompt, q.first, q.second = now, member.NodeID{}, false
	c.pause.unproven, c.steady, c.scouts.pause = false, steady{}, 0
	if now >= q.holdUntil {
		q.giveUp = 0
	}
	if c.OnTrial(now) {
		c.tryWindow(now)
	} else {
		c.grow(now, int(now.Sub(q.resized)/growEvery))
	}
}

// grow doubles the window some times.
func (c *Control) grow(now member.Time, steps int) {
	if q := &c.queue; q.halvings > 0 && steps > 0 {
		q.halvings, q.resized = max(c.halvings(now)-steps, 0), now
	}
}

func (c *Control) halvings(now member.Time) int {
	if now.Sub(c.queue.resized) >= c.periods(unansweredPeriods) {
		return 0
	}
	return c.queue.halvings
}

// Overloaded reports whether this node has fallen back to plain gossip, since all its peers have been late for a
// probe period. A missing answer then proves nothing.
func (c *Control) Overloaded(now member.Time) bool {
	return now < c.queue.giveUp || (c.pause.unproven && c.pause.lasts(now))
}

// Standing returns the round trip through the queue for which this node has fallen back; 0 if it has measured none.
func (c *Control) Standing(now member.Time) time.Duration {
	if now >= c.queue.giveUp {
		return 0
	}
	return c.queue.least
}

// Wary reports whether this node has lately been overloaded. Its peers probably were, too, and if each opened
// a connection for a late probe, the queue would be back.
func (c *Control) Wary(now member.Time) bool {
	return now < c.queue.waryUntil || c.pause.lasts(now) || c.Thrifty(now)
}

// Queued reports whether a queue has made this node fall back, and may still stand, even if its delay has become the usual one.
func (c *Control) Queued(now member.Time) bool {
	fellBack := now < c.queue.waryUntil || c.queue.learned > 0
	measured := now.Sub(c.burst.answered) < c.periods(unansweredPeriods)
	return c.backlogged(now) || (fellBack && measured && c.overall.Mean >= slack)
}

// Thrifty reports whether extra work has the pace of plain gossip, since this node is overloaded, its streams are
// backlogged, or its window is small.
func (c *Control) Thrifty(now member.Time) bool {
	return c.Overloaded(now) || c.backlogged(now) || c.halvings(now) >= thriftyHalvings
}

// Rest returns the least pause between two comparisons of one kind. While a queue stands, most differences are writes
// that wait in it. So a comparison begins only when the last one has had twice the time for its two round trips.
func (c *Control) Rest(now member.Time) time.Duration {
	if !c.Thrifty(now) {
		return 0
	}
	if c.backlogged(now) {
		return 4 * c.backlog.delay
	}
	return 4 * max(c.queue.least, c.cfg.Period)
}

// Window returns the share of an amount that may be under way to a peer now, and 1 at least.
func (c *Control) Window(now member.Time, full int) int { return max(full>>c.halvings(now), 1) }
