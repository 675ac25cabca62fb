package outgoing

import (
	"errors"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// machine has room for two messages to each member.
type machine struct {
	last uint64
	to   map[uint64]member.NodeID // of messages that have not ended
	sent []string                 // topics
}

func (m *machine) step(in core.Input) {
	switch in := in.(type) {
	case *core.Send:
		count := 0
		for _, to := range m.to {
			if to == in.To {
				count++
			}
		}
		if count == 2 {
			in.Err = broadcast.ErrBackpressure
			return
		}
		m.last++
		m.to[m.last], in.Seq = in.To, m.last
		m.sent = append(m.sent, in.Topic)
	case *core.Withdraw:
		delete(m.to, in.Seq)
	}
}

// end ends a message.
func (m *machine) end(q *Queue, e core.Event) {
	delete(m.to, e.Seq)
	q.Ended(&e)
	q.Retry()
}

func newQueue() (*machine, *Queue) {
	m := &machine{to: make(map[uint64]member.NodeID)}
	return m, &Queue{Step: m.step}
}

// message is a Message with its outcome.
type message struct {
	Message
	ended chan error
}

func send(q *Queue, to byte, topics ...string) (all []*message) {
	for _, topic := range topics {
		m := &message{Message{To: member.NodeID{to}, Topic: topic}, make(chan error, 1)}
		m.OnEnd = func(err error) { m.ended <- err }
		q.Send(&m.Message)
		all = append(all, m)
	}
	return all
}

// outcome returns how a message has ended; false if it has not.
func outcome(m *message) (error, bool) {
	select {
	case err := <-m.ended:
		return err, true
	default:
		return nil, false
	}
}

func TestMessagesToOneMemberLeaveInOrder(t *testing.T) {
	m, q := newQueue()
	a := send(q, 1, "a1", "a2", "a3", "a4", "a5")
	send(q, 2, "b1")
	if want := []string{"a1", "a2", "b1"}; !slices.Equal(m.sent, want) {
		t.Fatalf("sent %v, want %v: a busy member must not delay others", m.sent, want)
	}
	q.Withdraw(&a[2].Message) // while it waits
	m.end(q, core.Event{Seq: 2, Done: true})
	q.Withdraw(&a[0].Message) // while it is on its way
	q.Retry()
	if want := []string{"a1", "a2", "b1", "a4", "a5"}; !slices.Equal(m.sent, want) {
		t.Errorf("sent %v, want %v", m.sent, want)
	}
	for i, want := range []bool{false, true, false, false, false} {
		if err, ended := outcome(a[i]); err != nil || ended != want {
			t.Errorf("message %d: ended %t with %v", i+1, ended, err)
		}
	}
	if q.Len() != 3 {
		t.Errorf("%d messages are left, want 3", q.Len())
	}
}

func TestEachMessageGetsItsOutcome(t *testing.T) {
	m, q := newQueue()
	sent := send(q, 1, "refused", "gone", "waits", "waits, too")
	m.end(q, core.Event{Seq: 1, Reason: "refused"})
	m.end(q, core.Event{Seq: 2})
	last := send(q, 1, "never sent")
	q.Leave()
	q.Retry()
	q.Close()
	for i, want := range []error{view.ErrRefused, view.ErrGone, view.ErrClosed, view.ErrClosed} {
		if err, ended := outcome(sent[i]); !ended || !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", sent[i].Topic, err, want)
		}
	}
	if err, ended := outcome(last[0]); !ended || !errors.Is(err, view.ErrLeft) {
		t.Errorf("a message after the node has left: %v, want ErrLeft", err)
	}
	if q.Len() != 0 {
		t.Errorf("%d messages are left", q.Len())
	}
}

func TestMembersTakeTurnsAtRoomThatAllShare(t *testing.T) {
	var room int
	var sent []string
	q := &Queue{Step: func(in core.Input) {
		if send := in.(*core.Send); room > 0 {
			room--
			sent = append(sent, send.Topic)
			send.Seq = uint64(len(sent))
		} else {
			send.Err = broadcast.ErrBackpressure
		}
	}}
	send(q, 1, "a1", "a2", "a3")
	send(q, 2, "b1", "b2")
	for _, room = range []int{1, 1, 3} {
		q.Ended(new(core.Event))
		q.Retry()
	}
	if want := []string{"a1", "b1", "a2", "b2", "a3"}; !slices.Equal(sent, want) {
		t.Errorf("sent %v, want %v", sent, want)
	}
}
