package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// backlog finds a queue in the buffers of streams. TCP keeps what a link does not take, so frames can wait for many
// seconds while datagrams are prompt. All that waits there looks lost, and each copy would wait behind it. As with
// datagrams, one slow peer is no such queue, so the streams to two must be late, and none prompt.
type backlog struct {
	first        member.NodeID // the first peer that was late since a prompt answer; zero if none was
	delay        time.Duration // of the last late answer
	proven       member.Time   // when that came, or datagrams were last late
	since, until member.Time

	last   answer       // on any stream
	moved  member.Time  // when that came, or the ack of a chunk
	quick  effect.Timer // runs after a chunk has taken no more than quickTrips timeouts of a datagram
	large  effect.Timer // runs after a chunk of a message was sent or received
	passed member.Time  // when the last ping was sent that a stream has answered promptly
}

// silentPeriods is for how long streams that give no answer at all prolong a backlog at most. After that they may be broken.
const silentPeriods = 120

// OnStreamDelay notes how long a ping has taken behind the frames of a stream.
func (c *Control) OnStreamDelay(now member.Time, id member.NodeID, took time.Duration) {
	c.backlog.last = answer{id, now, took}
	c.backlog.moved = now
	switch b := &c.backlog; {
	case !c.streamIsLate(now, id, took): // those that are still late will prolong it
		b.first, b.until = member.NodeID{}, min(b.until, now.Add(c.periods(unansweredPeriods)))
	case c.allStreamsLate(id): // the next answer takes longer if the queue grows
		b.delay, b.proven = took, now
		c.prolongBacklog(now, min(c.periods(2)+2*took, c.periods(recoveryPeriods)))
	}
}

// quickTrips allows TCP one retransmission.
const quickTrips = 2

// streamsKeepUp reports whether nothing shows that chunks wait for the link, and one has lately not done so.
func (c *Control) streamsKeepUp(now member.Time) bool {
	return c.backlog.quick.Running(now) && !c.backlogged(now) && !c.deficit.verdict.Running(now)
}

// streamDelay returns the last round trip on a stream if that was long, and all datagrams have to go that way; otherwise 0.
func (c *Control) streamDelay(now member.Time) time.Duration {
	last := c.backlog.last
	if c.withoutUDP(now) && last.took >= c.cfg.Period && now.Sub(last.at) < c.periods(lostPeriods)+last.took {
		return last.took
	}
	return 0
}

// OnStreamWait notes for how long a ping or a chunk on a stream has had no answer. The stream may be broken, so that counts only
// if datagrams pass a queue, too, or there has just been a backlog. Either way the queue may be so long that no answers come.
func (c *Control) OnStreamWait(now member.Time, id member.NodeID, waited time.Duration) {
	b := &c.backlog
	queued := c.queue.delayed.Running(now) || (c.queue.former != 0 && c.queue.recovery.Running(now)) || c.shortQueueStands(now)
	// On an idle link the acks were probably lost, and the verdict would withhold the copies that bring new ones.
	isIdle := c.Unqueued(now) && now.Sub(max(b.moved, b.proven)) >= c.periods(2*unansweredPeriods)
	lately := c.wasBacklogged(now) && now.Sub(b.proven) < c.periods(silentPeriods) && !isIdle
	retransmits := !c.queue.late.all && c.streamsKeepUp(now) // this stream waits for a timeout of its own
	counts := (queued || lately) && !retransmits
	if !counts || !c.streamIsLate(now, id, waited) || !c.allStreamsLate(id) {
		return
	}
	if queued {
		b.delay, b.proven = waited, now
	}
	c.prolongBacklog(now, min(c.periods(2)+2*waited, c.periods(unansweredPeriods)))
	if c.streamsStarve(now, waited) {
		c.onMeasuredDeficit(now, c.overall.Mean)
	}
}

// OnStreamFailed notes that a stream could not be opened, or has carried no byte for many seconds. If no other one moves
// either, although datagrams pass no queue, the streams are broken and have no backlog. The verdict would keep their frames from
// taking datagrams, and their silence would prolong it.
func (c *Control) OnStreamFailed(now member.Time) {
	b := &c.backlog
	if c.wasBacklogged(now) && c.Unqueued(now) && now.Sub(b.moved) >= c.periods(freshPeriods) {
		*b = backlog{moved: b.moved, passed: b.passed}
		c.budget.sizedUntil = now
	}
}

// streamsStarve reports whether no stream has delivered anything for some time, while messages pass a queue. TCP backs off where
// datagrams do not, so these can take a whole link and lose little. The deficit is then that of the streams, which give no samples.
func (c *Control) streamsStarve(now member.Time, waited time.Duration) bool {
	flowing := now.Sub(c.drain.heard) < c.cfg.Period
	queued := c.queue.late.all || c.shortQueueStands(now)
	return flowing && queued && now.Sub(c.backlog.moved) >= waited && !c.deficit.verdict.Running(now)
}

// streamIsLate reports whether a stream has taken a period and three round trips. A queue that is building up inflates the deviation
// of round trips, and would so hide that it starves the streams. Then a round trip gets only the margin of a steady path.
func (c *Control) streamIsLate(now member.Time, id member.NodeID, took time.Duration) bool {
	trip := c.overall.Timeout()
	if c.queue.late.all && c.streamsStarve(now, took) {
		steady := RoundTrip{Mean: c.overall.Mean}
		trip = steady.Timeout()
	}
	if l := c.lagOf(now, c.paths.Find(id)); l != nil {
		trip = max(trip, l.delay)
	}
	return took >= c.cfg.Period+3*trip
}

// allStreamsLate notes that the stream to a peer is late, and reports whether the others are, too.
func (c *Control) allStreamsLate(id member.NodeID) bool {
	late := peerSet{first: c.backlog.first}
	late.add(id, c.cfg.Peers())
	c.backlog.first = late.first
	return late.all
}

func (c *Control) prolongBacklog(now member.Time, by time.Duration) {
	b := &c.backlog
	if !c.backlogged(now) {
		b.since = now
	}
	b.until = max(b.until, now.Add(by))
	c.budget.sizedUntil = b.until.Add(c.periods(recoveryPeriods))
}

// wasBacklogged reports whether there is a backlog, or has just been one.
func (c *Control) wasBacklogged(now member.Time) bool {
	return c.backlog.proven != 0 && now < c.backlog.until.Add(c.periods(unansweredPeriods))
}

// backlogged reports whether frames wait on the streams to all peers.
func (c *Control) backlogged(now member.Time) bool { return now < c.backlog.until }

// OnLargeMessage notes that a chunk of a message is sent or received. The next one may take many seconds.
func (c *Control) OnLargeMessage(now member.Time) {
	c.backlog.large.Start(now, c.periods(recoveryPeriods))
}

// BehindLargeMessages reports whether these fill the streams. TCP then takes all room that datagrams leave. Streams also
// have a backlog if datagrams starve them, and more datagrams would make that worse.
func (c *Control) BehindLargeMessages(now member.Time) bool {
	return c.backlogged(now) && c.backlog.large.Running(now)
}

// OnDetourBacklog notes that the datagrams to most peers have waited on streams for some time. That is a deficit, which the
// delivery rate would show much later, since the acks wait, too.
func (c *Control) OnDetourBacklog(now member.Time, waited time.Duration) {
	udpIsPrompt := now.Sub(c.received) < slack && now.Sub(c.queue.prompt) < c.periods(freshPeriods) && !c.shortQueueStands(now)
	if udpIsPrompt { // so the link has room, and TCP is only repairing losses
		return
	}
	c.onMeasuredDeficit(now, min(waited, c.cfg.Period))
	c.becomeDelayed(now)
	c.collapse(now)
}

// Overtaken reports whether something that was sent after a time has been answered, on either lane.
func (c *Control) Overtaken(sent member.Time) bool {
	return max(c.burst.newest, c.backlog.passed) > sent
}
