package hearsay

import (
	"context"
	"iter"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/frontend/missed"
	"github.com/hearsay-gossip/hearsay/internal/node/driver"
	"github.com/hearsay-gossip/hearsay/internal/node/feed"
)

// The subscriptions of [Config.Subscribe] continue from one run of a node to the next. Package missed has the rules.

func unreadOf(n *Node) *feed.Unread { return n.unread.(*feed.Unread) }

// ExportHeard is for programs that store the state of a node themselves, without [Config.DataDir].
// It returns which messages this node has had and sent, for [Config.Heard] of its next
// epoch. Call it after [Node.Close], when no more messages are read. It returns nil if the node
// has never met another member, or has stopped because of a panic.
func (n *Node) ExportHeard() (heard []byte) {
	driverOf(n).Read(func(l *driver.Loop) { heard = missed.Position(l.Machine, unreadOf(n).Backlogs(false), false) })
	return heard
}

// subscribeEarly subscribes a queue for Config.Subscribe. forwards says that the subscriber passes each message on to a channel.
func subscribeEarly(ctx context.Context, n *Node, l *feed.Limit[Message], q *feed.Queue[Message], forwards bool) iter.Seq[Message] {
	unreadOf(n).Follow(q, forwards)
	hasCrashed := n.disk != nil && n.disk.dir.MissedMessages
	if hasCrashed {
		q.Push(crashMarker())
	}
	messages := driverOf(n).Messages.Subscribe(ctx, q)
	if l.Latest { // the agent only passes reports on, to clients that come and go
		return messages
	}
	released := make(chan struct{})
	if hasCrashed {
		go holdMarker(ctx, n, q, released)
	} else {
		close(released)
	}
	return func(yield func(Message) bool) {
		<-released
		yieldReports(n, q, forwards, messages, yield)
	}
}

// crashMarker stands for messages whose origins and number are unknown.
func crashMarker() []Message { return []Message{{Missed: 1, Time: time.Now()}} }

// holdMarker closes released when the program may read the marker for a crash; see [missed.Hold].
func holdMarker(ctx context.Context, n *Node, q *feed.Queue[Message], released chan<- struct{}) {
	ctx, cancel := driverOf(n).Within(ctx)
	defer cancel()
	isEarly := false
	select {
	case <-driverOf(n).Joined():
	case <-ctx.Done():
	case <-time.After(missed.Hold):
		isEarly = true
	}
	close(released)
	if isEarly {
		select {
		case <-driverOf(n).Joined():
			q.Push(crashMarker())
		case <-n.Done():
		}
	}
}

// yieldReports yields messages, and records the receipt of a loss report before the program can react to it.
// The program reads a channel at a time that is not known in advance. A report therefore counts for a moment
// when it is offered there, and for good when it has been read.
func yieldReports(n *Node, q *feed.Queue[Message], forwards bool, messages iter.Seq[Message], yield func(Message) bool) {
	var last time.Time
	for m := range messages {
		counts := m.Missed+m.Lagged > 0 && time.Since(last) >= missed.Pause
		if counts {
			last = time.Now()
			var tops missed.Tops
			driverOf(n).Read(func(l *driver.Loop) { tops = missed.TopsOf(l.Machine) })
			q.Offer(tops)
			if forwards {
				savePosition(n, feed.OfferLasts)
			} else {
				q.Cover()
				savePosition(n, missed.Kept)
			}
		}
		if !yield(m) {
			return
		}
		if counts && forwards {
			q.Cover()
			savePosition(n, missed.Kept)
		}
	}
}

// savePosition saves for some time where the next run continues if this one crashes.
func savePosition(n *Node, kept time.Duration) {
	if n.disk == nil {
		return
	}
	n.disk.dir.SavePosition(kept, func() (heard []byte) {
		driverOf(n).Read(func(l *driver.Loop) {
			l.DeliverMessages()
			heard = missed.Position(l.Machine, unreadOf(n).Backlogs(true), true)
		})
		return heard
	})
}
