package driver

import (
	"context"
	"errors"
	"time"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/core/broadcast"
	"github.com/hearsay-gossip/hearsay/internal/node/outgoing"
	"github.com/hearsay-gossip/hearsay/view"
)

// HasRoom reports whether there may be room for a message or a query of this size. It does not wait
// for the loop.
func (d *Driver) HasRoom(size int) bool { return d.valve.Admits(size) }

// Broadcast publishes a message and hands it to the subscribers of this node. r must be new; it
// follows the message from then on.
func (d *Driver) Broadcast(ctx context.Context, r *Receipt, in *core.Publish) error {
	r.done = make(chan struct{})
	var patience <-chan time.Time
	for waits := true; ; {
		var room <-chan struct{}
		err := d.Do(ctx, func(l *Loop) {
			if waits && l.Machine.Outruns(l.Now()) {
				room = l.nextRoom()
				return
			}
			l.broadcast(r, in)
		})
		if err != nil {
			return err
		}
		if room == nil {
			return in.Err
		}
		if patience == nil {
			patience = time.After(roomWait(ctx))
		}
		select {
		case <-room:
		case <-patience:
			waits = false
		case <-ctx.Done():
		case <-d.halted:
		}
	}
}

// roomWait returns for how long a publisher is held back while the network is congested. Then its message is taken
// anyway, so that congestion slows it down, and never makes it fail.
func roomWait(ctx context.Context) time.Duration {
	if deadline, has := ctx.Deadline(); has {
		return min(time.Until(deadline)/2, time.Second)
	}
	return time.Second
}

// nextRoom returns a channel that is closed when a message of this node has made room for another.
func (l *Loop) nextRoom() <-chan struct{} {
	if l.room == nil {
		l.room = make(chan struct{})
	}
	return l.room
}

// onFreed lets the publishers that were refused, or that wait, try again.
func (l *Loop) onFreed() {
	l.driver.valve.Open()
	if l.room != nil {
		close(l.room)
		l.room = nil
	}
}

// broadcast is the part of Broadcast that runs in the loop. It leaves its error in in.Err.
func (l *Loop) broadcast(r *Receipt, in *core.Publish) {
	if l.leaving != nil {
		in.Err = view.ErrLeft
		return
	}
	l.underway.publish(r, in)
	if in.Err != nil {
		l.refused(len(in.Payload), in.Err)
		return
	}
	l.overload.onData(l.id, len(in.Topic)+len(in.Payload))
	if in.Self && l.messages.Wanted() {
		l.messages.Add(view.Message{
			Topic: in.Topic, Payload: in.Payload, Ordered: in.Ordered,
			OriginID: l.id, OriginName: l.name, Epoch: r.id.Epoch, Seq: in.Seq, Time: l.wall(),
		})
	}
}

// refused handles the error of a message or a query. If the machine had no room, the node refuses
// this size and larger ones without asking the loop, until there is room again. A query that was
// refused because too many wait for answers does not hold back messages.
func (l *Loop) refused(size int, err error) {
	if errors.Is(err, broadcast.ErrBackpressure) && !errors.Is(err, broadcast.ErrQueries) {
		l.driver.valve.Shut(size)
	}
}

// onMessage queues a message for the subscribers, or a marker for messages that are missing.
func (l *Loop) onMessage(e *core.Event) {
	if l.messages.Wanted() {
		l.messages.Add(l.Lens.Message(l.wall(), e))
	}
}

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
