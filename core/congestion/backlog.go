package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// backlog finds a queue in the buffers of streams. TCP keeps what a link does not take, so frames can wait for many
// seconds while datagrams are prompt. All that waits there looks lost, and each copy would wait behind it. As with
// datagrams, one slow peer is no such queue, so the streams to two must be late, and none prompt.
type backlog struct {
	first        member.NodeID // the first peer that was late since a prompt answer; zero if none was
	delay        time.Duration // of the last late answer
	since, until member.Time
}

// OnStreamDelay notes how long a ping has taken behind the frames of a stream.
func (c *Control) OnStreamDelay(now member.Time, id member.NodeID, took time.Duration) {
	switch b := &c.backlog; {
	case took < c.cfg.Period+3*c.overall.Timeout():
		b.first = member.NodeID{}
	case b.first.IsZero():
		b.first = id
	case b.first != id: // the next answer takes longer if the queue grows
		if !c.backlogged(now) {
			b.since = now
		}
		b.delay, b.until = took, now.Add(min(c.periods(2)+2*took, c.periods(waryPeriods)))
		c.budget.sizedUntil = b.until.Add(c.periods(waryPeriods))
	}
}

// backlogged reports whether frames wait on the streams to all peers.
func (c *Control) backlogged(now member.Time) bool { return now < c.backlog.until }
