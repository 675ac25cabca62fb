package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/index"
	"github.com/hearsay-gossip/hearsay/member"
)

// steady is a run of late answers that have the same delay, without a loss in between. A queue changes when its
// senders slow down, and overflows if they do not. So such a run shows a route that has become longer.
type steady struct {
	since   member.Time
	delay   time.Duration // beyond the shortest round trip
	answers int
}

const (
	// A run needs steadyAnswers over steadyPeriods, which differ by a steadyShare-th at most.
	steadyAnswers = 4
	steadyPeriods = 2
	steadyShare   = 16
	// routeMax is a round trip between distant continents. A longer delay is seldom that of a route.
	routeMax = 400 * time.Millisecond
)

func (s *steady) add(now member.Time, delay time.Duration) {
	if (delay - s.delay).Abs() > s.delay/steadyShare {
		*s = steady{since: now, delay: delay}
	}
	s.answers++
}

// learnAfter returns after how long any delay is taken for the new length of a path. A node that has
// fallen back sends so little that a queue of its own making drains in a few times the delay.
func (c *Control) learnAfter(delay time.Duration) time.Duration { return c.periods(10) + 30*delay }

// learn takes the delay of all peers for that of the network if it is steady, or no answer has undercut it for a long time.
// Otherwise a node of a large cluster would stay overloaded until it has probed each member twice.
func (c *Control) learn(now member.Time) {
	q, s := &c.queue, &c.steady
	isRoute := s.answers >= steadyAnswers && now.Sub(s.since) >= c.periods(steadyPeriods) && s.delay <= routeMax
	lasts := now.Sub(max(q.prompt, q.fellBack)) >= c.learnAfter(q.least)
	if !c.Overloaded(now) || (!isRoute && !lasts) {
		return
	}
	q.learned, c.paths = q.least, index.Table[path]{}
	q.prompt, q.first, q.second = now, member.NodeID{}, false // if the delay has grown since, that is learned next
	if !isRoute {
		c.beginTrial(now)
	}
}
