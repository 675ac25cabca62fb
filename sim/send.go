package sim

import (
	"context"
	"fmt"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// Reasons why [Node.Send] did not reach a member. They are errors of the root package.
var (
	// ErrGone: the member is dead or has left.
	ErrGone = view.ErrGone
	// ErrRefused: the member does not take the message.
	ErrRefused = view.ErrRefused
)

// Sending is a message on its way to one member; it changes while time passes.
type Sending struct {
	ended bool
	err   error
	done  *func(error) // a pointer keeps the type comparable; see [Node.Tell]
}

// Ended reports whether the outcome is known, and why the message did not arrive: [ErrGone] or
// [ErrRefused]; nil if it has arrived.
func (s *Sending) Ended() (ended bool, err error) { return s.ended, s.err }

// Send sends a message to one member alone, like Send of the root package. That waits for the
// outcome; here [Sending.Ended] returns it. Errors: those of the root package, [ErrPaused], and
// [ErrBackpressure] where the root package would wait.
func (n *Node) Send(ctx context.Context, to member.NodeID, topic string, payload []byte) (*Sending, error) {
	in := core.Send{To: to, Topic: topic, Payload: slices.Clone(payload)}
	if err := n.command(ctx, &in, &in.Err); err != nil {
		return nil, fmt.Errorf("send to %s: %w", to.Short(), err)
	}
	s := &Sending{ended: in.Arrived}
	if !in.Arrived {
		if n.sendings == nil {
			n.sendings = make(map[uint64]*Sending)
		}
		n.sendings[in.Seq] = s
	}
	return s, nil
}

// SendUnreliable sends a message to one member alone in a single datagram, which may be
// lost; see SendUnreliable of the root package.
func (n *Node) SendUnreliable(to member.NodeID, topic string, payload []byte) error {
	in := core.Send{To: to, Topic: topic, Payload: payload, Once: true}
	if err := n.command(context.Background(), &in, &in.Err); err != nil {
		return fmt.Errorf("send to %s: %w", to.Short(), err)
	}
	return nil
}

func (n *Node) onSendEnded(e *core.Event) {
	s := n.sendings[e.Seq]
	if s == nil {
		return
	}
	delete(n.sendings, e.Seq)
	s.ended = true
	switch {
	case e.Done:
	case e.Reason == "refused":
		s.err = ErrRefused
	default:
		s.err = ErrGone
	}
	if s.done != nil {
		n.After(0, func() { (*s.done)(s.err) })
	}
}
