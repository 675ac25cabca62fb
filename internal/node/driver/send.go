package driver

import (
	"context"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/internal/node/outgoing"
	"github.com/hearsay-gossip/hearsay/view"
)

// SendUnreliable sends a message to one member in a single datagram.
func (d *Driver) SendUnreliable(in *core.Send) error {
	err := d.Do(context.Background(), func(l *Loop) { // Write would allocate more for each datagram
		if l.leaving != nil {
			in.Err = view.ErrLeft
			return
		}
		l.Step(in)
	})
	if err != nil {
		return err
	}
	return in.Err
}

// Send sends a message to one member, and returns its outcome. The loop reads the payload until then.
func (d *Driver) Send(ctx context.Context, m *outgoing.Message) error {
	if err := ctx.Err(); err != nil {
		return err // else select could choose to send
	}
	select {
	case d.commands <- func(l *Loop) { l.outgoing.Send(m) }:
	case <-ctx.Done():
		return ctx.Err()
	case <-d.done:
		return view.ErrClosed
	}
	select {
	case err := <-m.Ended():
		return err
	case <-d.done:
	case <-ctx.Done():
		_ = d.Do(context.Background(), func(l *Loop) { l.outgoing.Withdraw(m) }) // a node that has stopped reads no payload
	}
	select {
	case err := <-m.Ended():
		return err
	default:
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	return view.ErrClosed
}
