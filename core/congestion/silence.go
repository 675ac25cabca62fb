package congestion

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// silence is a time in which no datagram is answered. At first that may be a queue which has filled within one round trip,
// and connections would lengthen it. But a queue gives late answers in the end. If none comes, UDP may be blocked, and only a
// connection can tell.
type silence struct {
	peers int         // that have fallen silent together
	came  member.Time // when the last datagram came
}

// scouts are the connections that a node opens to tell the two apart, although it holds back.
type scouts struct {
	peer  member.NodeID // that has timed out, and may get the next one; zero if none has
	sent  member.Time   // of the datagram that it has not answered
	count int           // since the node was last Open
	last  member.Time   // when one was last sent
	pause effect.Timer
}

// scoutPeriods is the first pause between two scouts.
const scoutPeriods = 4

// onAnswer halves the first pause. The full one allows for a handshake that is still being repeated, and an answer shows that it has ended.
func (s *scouts) onAnswer() {
	if s.count == 1 {
		s.pause.Hasten(s.last.Add(s.pause.End().Sub(s.last) / 2))
	}
}

// lostPeriods is after how long answers that have not come count as lost.
const lostPeriods = 4

// endSilence takes the answer of a peer.
func (c *Control) endSilence(id member.NodeID, p *path) {
	p.resends = resends{answers: c.burst.answers}
	c.silence = silence{}
	if c.scouts.peer == id {
		c.scouts.peer = member.NodeID{}
	}
}

// holdsConnections reports whether several peers have just fallen silent, while datagrams still come, and a loss would have been repaired.
func (c *Control) holdsConnections(now member.Time) bool {
	since := c.burst.silent
	return c.silence.peers >= 2 && c.silence.came.Sub(since) >= slack/4 && now.Sub(since) < c.cfg.Period
}

// LastDatagram returns when the last datagram came by UDP; 0 if none has.
func (c *Control) LastDatagram() member.Time { return c.received }

// AnsweredByDatagram reports whether an answer has come by UDP at this moment.
func (c *Control) AnsweredByDatagram(now member.Time) bool {
	return c.received == now && c.burst.answered == now
}

// scoutAfter is the least time for which a peer is silent before it gets a scout. An open node tests a stream after as long.
const scoutAfter = 250 * time.Millisecond

// OnTimeout notes that a peer has not answered a datagram that was first sent at a time.
func (c *Control) OnTimeout(now member.Time, id member.NodeID, sent member.Time) {
	if s := &c.scouts; s.peer.IsZero() && c.State(now) != Open && now >= c.scoutPauseEnd() && !c.Detoured(id, sent.Add(-c.periods(2))) {
		s.peer, s.sent = id, sent
	}
}

// scoutDue returns from when no queue explains the silence of the peer that has timed out; member.Never if one does.
func (c *Control) scoutDue() member.Time {
	s, b := &c.scouts, &c.burst
	switch {
	case s.peer.IsZero():
		return member.Never
	case b.sent < s.sent: // nothing that was sent since has been answered
		return c.silenceDue(s.sent)
	case c.detouring.Running(b.answered) && c.received < b.answered: // other peers answer on streams
		return s.sent.Add(scoutAfter)
	case b.queued < queueSign && !c.limited(b.answered): // other peers answer at once
		return s.sent.Add(scoutAfter)
	}
	return member.Never
}

// scoutPauseEnd returns when a silence may get the next scout. The pause is for a queue that loses most answers. That still
// delivers datagrams, so it does not hold once these have stopped.
func (c *Control) scoutPauseEnd() member.Time {
	s := &c.scouts
	if c.received > s.last {
		return min(s.pause.End(), c.received.Add(c.cfg.Period))
	}
	return s.pause.End()
}

// silenceDue returns when the queue would have let some answer through, for a datagram that was sent at a time.
func (c *Control) silenceDue(sent member.Time) member.Time {
	b := &c.burst
	trip := b.answered.Sub(b.sent) * 5 / 4
	if c.deficit.verdict.Running(sent) {
		trip = max(trip, min(swing*c.overall.Mean, c.cfg.Period))
	}
	patience := max(trip, scoutAfter) + waitsInTrip*c.waited(max(sent, c.wait.at))
	due := max(sent, b.answered).Add(patience)
	// While datagrams come, a block of one direction is less likely than a queue that overflows.
	return min(max(due, c.silence.came.Add(patience)), due.Add(c.cfg.Period))
}

// NextScout returns the peer to ping on a new connection, if any. A node calls it in each step.
func (c *Control) NextScout(now member.Time) (id member.NodeID, ok bool) {
	due := c.scoutDue()
	if now >= due || due == member.Never {
		id, c.scouts.peer = c.scouts.peer, member.NodeID{}
	}
	return id, now >= due && c.SpendScout(now)
}

// SpendScout reports whether this node holds back, and if so notes a connection that is opened all the same.
func (c *Control) SpendScout(now member.Time) bool {
	if c.State(now) == Open {
		return false
	}
	s := &c.scouts
	s.pause.Start(now, Backoff{First: c.periods(scoutPeriods), Max: c.periods(recoveryPeriods)}.After(s.count))
	s.count++
	s.last = now
	s.peer = member.NodeID{}
	c.budget.spent += uint64(prices[Dial].cost)
	return true
}

// OnScoutAnswer reports whether datagrams cannot be waiting in a queue: either a handshake and a ping have overtaken them,
// or these have taken less than one round trip through the queue. Then it is gone, and is forgotten. Otherwise the window
// stays small, since the link is as narrow for streams.
func (c *Control) OnScoutAnswer(now, sent member.Time) (passed bool) {
	q := &c.queue
	c.scouts.onAnswer()
	overtook := c.burst.newest < sent || c.received < sent
	stillQueued := c.burst.answered > sent && c.burst.queued >= queueSign
	quick := now.Sub(sent) < slack+q.least*3/4 && !stillQueued
	// The queue of a full link is empty for a moment whenever the senders hold back.
	if c.deficit.verdict.Running(now) || !quick {
		return overtook
	}
	*q = queue{prompt: now, initial: q.initial, former: q.former}
	c.window, c.deficit, c.surge = window{}, deficit{}, surge{}
	c.overall = RoundTrip{}
	c.overall.Add(now.Sub(sent))
	c.emptied = now
	c.burst.queued, c.burst.usual, c.burst.lasting, c.burst.least = 0, 0, 0, 0
	c.budget.saved = bucket{reserve, now}
	return true
}
