package estimate

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// Backlog detects a queue in the buffers of streams. TCP keeps what a link does not take, so frames can wait for many
// seconds while datagrams are prompt. All that waits there looks lost, and each copy would wait behind it.
//
// As with datagrams, one slow peer among several is no backlog. Silent streams may be broken, so silence alone never
// begins a backlog, and prolongs it for at most silentPeriods.
type Backlog struct {
	period time.Duration

	first        member.NodeID // the first peer that was late since a prompt response; zero if none was
	delay        time.Duration // of the last late response
	proven       member.Time   // when that came, or a silent stream last coincided with late datagrams
	since, until member.Time

	last  response     // on any stream
	moved member.Time  // when that came, or the ack of a chunk
	quick effect.Timer // runs after a chunk has taken no more than quickTrips timeouts of a datagram
	large effect.Timer // runs after a chunk of a message was sent or received
}

const (
	// silentPeriods is after how long streams that give no response at all are more likely broken than full.
	silentPeriods = 120
	// quickTrips allows TCP one retransmission.
	quickTrips = 2
)

// NewBacklog returns an estimator that has seen no backlog.
func NewBacklog(period time.Duration) Backlog { return Backlog{period: period} }

// OnResponse records a round trip on a stream. The caller then judges it, and calls OnPrompt or OnLate.
func (b *Backlog) OnResponse(now member.Time, s Sample) {
	b.last = response{s.Peer, now, s.Took}
	b.moved = now
}

// OnPrompt shortens a backlog. The streams that are still late will prolong it again.
func (b *Backlog) OnPrompt(now member.Time) {
	b.first = member.NodeID{}
	b.until = min(b.until, now.Add(UnansweredPeriods*b.period))
}

// OnLate records a late response from one of some peers, and reports whether it shows a backlog.
func (b *Backlog) OnLate(now member.Time, s Sample, peers int) bool {
	if !b.addLate(s.Peer, peers) {
		return false
	}
	b.delay, b.proven = s.Took, now
	b.prolong(now, s.Took, RecoveryPeriods*b.period)
	return true
}

// OnOverdue is OnLate for a response that has not come yet. It requires that datagrams pass a queue too, which
// queued says, or that [Backlog.ExplainsSilence].
func (b *Backlog) OnOverdue(now member.Time, s Sample, peers int, queued bool) bool {
	if !b.addLate(s.Peer, peers) {
		return false
	}
	if queued {
		b.delay, b.proven = s.Took, now
	}
	b.prolong(now, s.Took, UnansweredPeriods*b.period)
	return true
}

// addLate records that the stream to a peer is late, and reports whether the other streams are late too.
func (b *Backlog) addLate(id member.NodeID, peers int) bool {
	late := peerSet{first: b.first}
	late.add(id, peers)
	b.first = late.first
	return late.all
}

// prolong lets the backlog last until the next response, which takes longer than this delay if the queue grows.
func (b *Backlog) prolong(now member.Time, delay, most time.Duration) {
	if !b.Stands(now) {
		b.since = now
	}
	b.until = max(b.until, now.Add(min(2*b.period+2*delay, most)))
}

// OnChunkAcked records that a stream has delivered a chunk. timeout is that of a datagram.
func (b *Backlog) OnChunkAcked(now member.Time, took, timeout time.Duration) {
	b.moved = now
	if took <= quickTrips*timeout {
		b.quick.Start(now, FreshPeriods*b.period)
	}
}

// OnLargeMessage records that a chunk of a message is sent or received. The next chunk may take many seconds.
func (b *Backlog) OnLargeMessage(now member.Time) { b.large.Start(now, RecoveryPeriods*b.period) }

// OnBroken forgets the backlog, because the streams have turned out to be broken.
func (b *Backlog) OnBroken() { *b = Backlog{period: b.period, moved: b.moved} }

// Stands reports whether frames wait on the streams to all peers.
func (b *Backlog) Stands(now member.Time) bool { return now < b.until }

// Recent reports whether there is a backlog, or has just been one.
func (b *Backlog) Recent(now member.Time) bool {
	return b.proven != 0 && now < b.until.Add(UnansweredPeriods*b.period)
}

// ExplainsSilence reports whether a recent backlog is the likely reason why a stream does not respond. unqueued says
// that datagrams pass no queue. On such an idle link the acks were probably lost, and assuming a backlog would
// withhold the copies that bring new acks.
func (b *Backlog) ExplainsSilence(now member.Time, unqueued bool) bool {
	isIdle := unqueued && now.Sub(max(b.moved, b.proven)) >= 2*UnansweredPeriods*b.period
	return b.Recent(now) && now.Sub(b.proven) < silentPeriods*b.period && !isIdle
}

// KeepsUp reports whether there is no backlog, and a chunk has recently been acknowledged quickly.
func (b *Backlog) KeepsUp(now member.Time) bool { return b.quick.Running(now) && !b.Stands(now) }

// HasLargeMessages reports whether the streams have recently carried chunks of messages.
func (b *Backlog) HasLargeMessages(now member.Time) bool { return b.large.Running(now) }

// StuckFor returns for how long no stream has delivered anything.
func (b *Backlog) StuckFor(now member.Time) time.Duration { return now.Sub(b.moved) }

// LongTrip returns the last round trip on a stream if it is recent and took at least a period, and otherwise 0.
func (b *Backlog) LongTrip(now member.Time) time.Duration {
	if b.last.took >= b.period && now.Sub(b.last.at) < LostPeriods*b.period+b.last.took {
		return b.last.took
	}
	return 0
}

// Delay returns how long frames wait in the backlog.
func (b *Backlog) Delay() time.Duration { return b.delay }

// Since returns when the backlog began.
func (b *Backlog) Since() member.Time { return b.since }

// Until returns when the backlog ends unless it is prolonged.
func (b *Backlog) Until() member.Time { return b.until }
