package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// wait is the longest time for which a datagram or a timer has lately waited for the CPU of this node. It is the first
// sign of a busy host: late answers show that only after a round trip, when the timeouts have passed.
type wait struct {
	longest time.Duration
	at      member.Time
	usual   time.Duration // the moving average for packets
	unread  time.Duration // see OnUnread
}

const (
	// waitMin is the shortest wait that counts. It is CoDel's target for a queue (RFC 8289 section 4.3).
	waitMin = 5 * time.Millisecond
	// waitsInTrip is how often a round trip waits for a CPU: at each end to be read, and to be handled.
	waitsInTrip = 4
)

// OnWait notes for how long an input has waited for this node.
func (c *Control) OnWait(now member.Time, waited time.Duration) {
	if waited >= waitMin && waited >= c.waited(now) {
		c.wait.longest, c.wait.at = min(waited, c.cfg.Period), now
	}
	if waited >= waitMin && c.starved(now) { // this node reads less than arrives
		c.onDeficit(now, waitsInTrip*c.waited(now))
		c.collapse(now)
	}
}

// OnPacketWait is OnWait for a packet that this node now handles.
func (c *Control) OnPacketWait(now member.Time, waited time.Duration) {
	c.wait.usual += (min(waited, c.cfg.Period) - c.wait.usual) / 32
	c.OnWait(now, waited)
}

// OnUnread is OnWait for the oldest datagram that this node has not read yet. Call it before a tick, and with 0 after it.
func (c *Control) OnUnread(now member.Time, waited time.Duration) {
	c.wait.unread = waited
	c.OnWait(now, waited)
}

// MayBeUnread reports whether an answer that has arrived by some time may still be waiting for the CPU of this node, and
// when to look again. Such an answer is not lost, and whatever is sent in its place would bring further ones into that queue.
func (c *Control) MayBeUnread(now, due member.Time) (again member.Time, unread bool) {
	return now.Add(min(c.wait.unread, slack)), c.wait.unread >= waitMin && now.Add(-c.wait.unread) < due
}

// waited returns the longest wait, halved for each period since.
func (c *Control) waited(now member.Time) time.Duration {
	if left := c.wait.longest >> (now.Sub(c.wait.at) / c.cfg.Period); left >= waitMin {
		return left
	}
	return 0
}

// CPUDelay returns how long a round trip waits for CPUs if the peer is as busy as this node.
func (c *Control) CPUDelay(now member.Time) time.Duration { return waitsInTrip * c.waited(now) }

// queuesForCPU reports whether this node sends much while the usual wait of its packets explains the standing queue. Neither
// a route nor foreign traffic is the cause then, so more messages under way would only lengthen it, until the node starves.
func (c *Control) queuesForCPU(now member.Time) bool {
	return waitsInTrip*c.wait.usual >= c.queue.least && c.load.heavy.Running(now)
}

// QueueDelay returns how much longer than usual an answer may take without being lost: as long as a round trip waits if the
// peer is as busy as this node, or as long as a link takes whose answers usually wait, if others use it at the same moment.
func (c *Control) QueueDelay(now member.Time) time.Duration {
	link := c.burst.longest()
	settled := c.queue.former != 0 || (c.queue.late.all && c.queue.lateFor(now) > c.periods(lostPeriods+1))
	if settled && !c.deficit.verdict.Running(now) { // a lasting queue that this node does not fill swings less
		link = min(link, c.overall.Mean/2)
	}
	return max(c.CPUDelay(now), link)
}

// starved reports whether a round trip waits for CPUs for a probe period or longer, and datagrams come, but no prompt
// answers. That shows much earlier than the late answers for which a node falls back.
func (c *Control) starved(now member.Time) bool {
	hears := now.Sub(max(c.silence.came, c.burst.answered)) < c.periods(unansweredPeriods)
	return hears && waitsInTrip*c.waited(now) >= c.cfg.Period && now.Sub(max(c.queue.prompt, c.pause.resumed)) > c.periods(3)
}
