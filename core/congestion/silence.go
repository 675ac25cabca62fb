package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// silence is a time in which no datagram is answered. At first that may be a queue which has filled within one round trip,
// and connections would lengthen it. But a queue gives late answers in the end. If none comes, UDP may be blocked, and only a
// connection can tell.
type silence struct {
	peers  int         // that have fallen silent together
	came   member.Time // when the last datagram came
	probed member.Time // when the first probe began
}

// scouts are the connections that a node that holds back has opened since the last prompt answer.
type scouts struct {
	last  member.Time
	pause time.Duration // before the next one that silence alone causes
}

// lostPeriods is after how long answers that have not come count as lost.
const lostPeriods = 4

// holdsConnections reports whether several peers have just fallen silent, while datagrams still come, and a loss would have been repaired.
func (c *Control) holdsConnections(now member.Time) bool {
	since := c.burst.silent
	return c.silence.peers >= 2 && c.silence.came.Sub(since) >= slack/4 && now.Sub(since) < c.cfg.Period
}

// AnswersLost reports whether datagrams come, and all answers have been lost for several periods. A queue may then be full
// although no answer is late.
func (c *Control) AnswersLost() bool {
	return c.silence.came.Sub(max(c.burst.answered, c.queue.prompt)) >= c.periods(lostPeriods)
}

// Scout takes a late probe that began at a time, and reports whether it should open a connection although this node holds back.
// That is so when the silence has lasted longer than the queue explains. The pauses between such connections double.
func (c *Control) Scout(now, began member.Time) bool {
	s := &c.silence
	if s.probed == 0 {
		s.probed = max(began, c.burst.answered)
	}
	patience := c.cfg.Period
	if now.Sub(s.came) < c.periods(2) { // a block of one direction is less likely than a queue that overflows
		patience = c.periods(lostPeriods)
	}
	due := patience + swing*max(c.overall.Mean, c.QueueDelay(now))
	return now.Sub(s.probed) >= due && now.Sub(c.scouts.last) >= c.scouts.pause && c.ScoutNow(now)
}

// ScoutNow reports whether this node holds back, and if so notes a connection that is opened all the same.
func (c *Control) ScoutNow(now member.Time) bool {
	if c.State(now) == Open {
		return false
	}
	c.scouts = scouts{now, min(max(2*c.scouts.pause, c.periods(unansweredPeriods)), c.periods(recoveryPeriods))}
	c.budget.spent += uint64(prices[Dial].cost)
	return true
}

// OnScoutAnswer forgets the queue if a handshake and a ping together have taken hardly longer than one round trip through it.
func (c *Control) OnScoutAnswer(now, sent member.Time) {
	if q := &c.queue; now.Sub(sent) < slack+q.least {
		*q = queue{prompt: now, initial: q.initial, former: q.former}
		c.window, c.deficit, c.surge = window{}, deficit{}, surge{}
		c.budget.saved = bucket{reserve, now}
	}
}
