// Package outgoing keeps the messages that a node sends to single members until it is known what
// became of them.
package outgoing

import (
	"errors"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// Message is a message to one member. Its payload must not change before it has ended.
type Message struct {
	To      member.NodeID
	Topic   string
	Payload []byte
	Call    wire.Call
	// OnEnd gets the outcome, which is nil if the member has the message. It may be called while the events of a step are
	// read, so it must not give the machine an input.
	OnEnd func(error)

	seq uint64 // 0 while it waits for its turn
}

// Queue has all messages that have not ended. If the machine has no room for a message, it waits,
// and later ones to the same member wait behind it. Short messages have a line of their own, so they pass long ones.
// Queue belongs to the goroutine that drives the machine.
type Queue struct {
	Step func(core.Input) // steps the machine

	sent    map[uint64]*Message // by number
	waiting map[lineID]*line
	turns   []*line // the lines of waiting, and some empty ones; the first gets the next room
	room    bool    // a message has ended since the waiting ones were tried last
	left    bool
}

// line has the messages of one size class that wait for one member, oldest first.
type line struct {
	id       lineID
	messages []*Message
}

type lineID struct {
	to      member.NodeID
	isShort bool
}

func (m *Message) lineID() lineID { return lineID{m.To, len(m.Payload) <= broadcast.ShortMax} }

// Send sends a message as soon as there is room for it.
func (q *Queue) Send(m *Message) {
	l := q.waiting[m.lineID()]
	mustWait := l != nil && len(l.messages) > 0
	if !mustWait && q.try(m) {
		return
	}
	if l == nil {
		if q.waiting == nil {
			q.waiting = make(map[lineID]*line)
		}
		l = &line{id: m.lineID()}
		q.waiting[l.id] = l
		q.turns = append(q.turns, l)
	}
	l.messages = append(l.messages, m)
}

// try gives a message to the machine. It returns false if the machine has no room for it.
func (q *Queue) try(m *Message) bool {
	if q.left {
		m.OnEnd(view.ErrLeft)
		return true
	}
	in := core.Send{To: m.To, Topic: m.Topic, Payload: m.Payload, Call: m.Call}
	q.Step(&in)
	switch {
	case errors.Is(in.Err, broadcast.ErrBackpressure):
		return false
	case in.Err != nil || in.Arrived:
		m.OnEnd(in.Err)
	default:
		if q.sent == nil {
			q.sent = make(map[uint64]*Message)
		}
		m.seq = in.Seq
		q.sent[m.seq] = m
	}
	return true
}

// Ended handles the event that says how a message ended.
func (q *Queue) Ended(e *core.Event) {
	q.room = true
	m := q.sent[e.Seq]
	if m == nil {
		return
	}
	delete(q.sent, e.Seq)
	switch {
	case e.Done:
		m.OnEnd(nil)
	case e.Reason == "refused":
		m.OnEnd(view.ErrRefused)
	default:
		m.OnEnd(view.ErrGone)
	}
}

// Retry sends messages that wait, as far as there is room now. It costs nothing if no message has
// ended since the last call.
func (q *Queue) Retry() {
	if !q.room || len(q.waiting) == 0 {
		return
	}
	q.room = false
	// The lines take turns, since the machine also limits the messages to all members together. A line that finds no
	// room keeps its place, and one that has sent a message goes to the back.
	turns, blocked := q.turns, make([]*line, 0, len(q.turns))
	for ; len(turns) > 0; turns = turns[1:] {
		switch l := turns[0]; {
		case len(l.messages) == 0:
			delete(q.waiting, l.id)
		case q.try(l.messages[0]):
			l.messages[0] = nil
			l.messages = l.messages[1:]
			turns = append(turns, l)
		default:
			blocked = append(blocked, l)
		}
	}
	q.turns = blocked
}

// Withdraw gives a message up. It gets no outcome, and may arrive all the same.
func (q *Queue) Withdraw(m *Message) {
	if q.sent[m.seq] == m {
		delete(q.sent, m.seq)
		q.room = true
		q.Step(&core.Withdraw{To: m.To, Seq: m.seq})
		return
	}
	if m.seq != 0 { // it has ended
		return
	}
	if l := q.waiting[m.lineID()]; l != nil {
		l.messages = slices.DeleteFunc(l.messages, func(other *Message) bool { return other == m })
		q.room = true // the next message may be smaller
	}
}

// Len returns how many messages have not ended.
func (q *Queue) Len() int {
	n := len(q.sent)
	for _, l := range q.turns {
		n += len(l.messages)
	}
	return n
}

// Leave takes note that the node has said goodbye. Messages that still wait are not sent any more.
func (q *Queue) Leave() { q.left, q.room = true, true }

// Close ends all messages, since the node has stopped.
func (q *Queue) Close() {
	for _, m := range q.sent {
		m.OnEnd(view.ErrClosed)
	}
	for _, l := range q.turns {
		for _, m := range l.messages {
			m.OnEnd(view.ErrClosed)
		}
	}
	q.sent, q.waiting, q.turns = nil, nil, nil
}
