package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/estimate"
	"github.com/hearsay-gossip/hearsay/member"
)

// Streams takes what a node observes on its TCP connections, and tells a backlog from connections that are broken.
//
// A stream is late only in comparison with datagrams, so a delay that both have is no backlog.
type Streams struct{ *controller }

// OnStreamAnswer takes the response to a ping on a stream, and reports whether it was prompt. No queue stands then,
// even if no datagram gets through. The ping may have had to wait for a handshake.
func (c Streams) OnStreamAnswer(now, sent member.Time) (prompt bool) {
	const trips = 3 // of TCP, TLS and the ping
	quick := now.Sub(sent) < 2*estimate.Slack+trips*c.overall.Timeout()
	if !quick || c.queue.Delayed(now) || c.pause.Unanswered(now) {
		return false
	}
	c.arrivals.OnPromptStream(sent)
	c.queue.OnPromptStream(now)
	c.silence.OnPromptStream()
	c.tokens.Refund(now, prices[Dial].Cost) // without UDP each probe needs a connection, which is then useful work
	return true
}

// OnStreamDelay notes how long a ping has taken behind the frames of a stream.
func (c Streams) OnStreamDelay(now member.Time, id member.NodeID, took time.Duration) {
	s := estimate.Sample{Peer: id, Took: took}
	c.backlog.OnResponse(now, s)
	if !c.isLate(now, s) {
		c.backlog.OnPrompt(now)
		return
	}
	if stands := c.backlog.OnLate(now, s, c.cfg.Peers()); stands {
		c.tokens.OnBacklog(c.backlog.Until())
	}
}

// OnStreamWait notes for how long a ping or a chunk on a stream has had no response. The stream may be broken, so
// that counts only if datagrams pass a queue too, or there has just been a backlog. In both cases the queue may be so
// long that no responses come.
func (c Streams) OnStreamWait(now member.Time, id member.NodeID, waited time.Duration) {
	s := estimate.Sample{Peer: id, Took: waited}
	justAdopted := c.paths.HasAdopted() && c.queue.WasDelayed(now)
	queued := c.queue.Delayed(now) || justAdopted || c.shortQueueStands(now)
	plausible := queued || c.backlog.ExplainsSilence(now, c.unqueued(now))
	retransmits := !c.queue.AllLate() && c.streamsKeepUp(now) // this stream waits for a timeout of its own
	if !plausible || retransmits || !c.isLate(now, s) {
		return
	}
	if stands := c.backlog.OnOverdue(now, s, c.cfg.Peers(), queued); !stands {
		return
	}
	c.tokens.OnBacklog(c.backlog.Until())
	if c.areStarved(now, waited) {
		c.onMeasuredDeficit(now, c.overall.Mean)
	}
}

// OnStreamFailed notes that a stream could not be opened, or has carried no byte for many seconds. If no other stream
// moves either, although datagrams pass no queue, the streams are broken. Assuming a backlog would keep their frames
// from taking datagrams, and their silence would prolong it.
func (c Streams) OnStreamFailed(now member.Time) {
	if c.backlog.Recent(now) && c.unqueued(now) && c.backlog.StuckFor(now) >= c.periods(estimate.FreshPeriods) {
		c.backlog.OnBroken()
		c.tokens.OnBrokenStreams(now)
	}
}

// isLate reports whether a stream has taken a period and three round trips. A growing queue inflates the deviation of
// round trips, which would hide that it starves the streams. A round trip then gets only the margin of a steady path.
func (c Streams) isLate(now member.Time, s estimate.Sample) bool {
	trip := c.overall
	if c.queue.AllLate() && c.areStarved(now, s.Took) {
		trip.Deviation = 0
	}
	lag := c.paths.Lag(now, c.paths.Find(s.Peer))
	return s.Took >= c.cfg.Period+3*max(trip.Timeout(), lag)
}

// areStarved reports whether no stream has delivered anything for some time, while messages pass a queue. TCP backs
// off and UDP does not, so datagrams can take a whole link and lose little. The deficit is then that of the streams,
// which give no samples.
func (c Streams) areStarved(now member.Time, waited time.Duration) bool {
	flowing := now.Sub(c.arrivals.LastMessage()) < c.cfg.Period
	queued := c.queue.AllLate() || c.shortQueueStands(now)
	return flowing && queued && c.backlog.StuckFor(now) >= waited && !c.verdict.Holds(now)
}

// OnLargeMessage notes that a chunk of a message is sent or received.
func (c Streams) OnLargeMessage(now member.Time) { c.backlog.OnLargeMessage(now) }

// BehindLargeMessages reports whether large messages fill the streams. TCP then takes all room that datagrams leave.
// Streams also have a backlog if datagrams starve them, but more datagrams would make that worse.
func (c Streams) BehindLargeMessages(now member.Time) bool { return c.behindLargeMessages(now) }

// ProgressLasts is for how long a report of a frame's progress counts.
const ProgressLasts = estimate.ProgressLasts

// OnProgress notes that a frame takes seconds. The queue that it causes is not learned as a part of the route.
func (c Streams) OnProgress(now member.Time) { c.frames.OnProgress(now) }

// LinkFull reports whether a frame is slow because of this node's own link, rather than that of its peer.
func (c Streams) LinkFull(now member.Time) bool { return c.frames.LinkFull(now) }
