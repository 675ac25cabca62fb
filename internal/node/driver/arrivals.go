package driver

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/transport"
)

// arrivals tells other goroutines whether datagrams wait for this node, as they do when its process is throttled.
type arrivals struct {
	stalledUntil atomic.Int64 // a core.Time: a datagram has lately waited for stallMin
	opening      atomic.Int64 // when the datagram arrived that is between the socket and the inbox; 0 if none is
	prompt       atomic.Bool  // the last datagram is known to have waited for less than promptMax
	streamsRead  atomic.Int64 // stalledUntil, as it was when awaitStreams last finished
}

const (
	// promptMax is the wait from which the process counts as short of CPUs; see Loop.yields. With twice as much, a
	// publisher starves the receivers in its process, and sends one message in twenty twice.
	promptMax = 2 * batchTime
	// stallMin is less than any writer waits for a member before it goes on without it.
	stallMin = 20 * time.Millisecond
	// stallMemory is for how long writers may go on without a member after its last stall.
	stallMemory = 30 * time.Second
	// inputWaitMax bounds the wait of a reader for a node that hangs.
	inputWaitMax = time.Second
	// The streams count as read after quietPolls without a frame, or after streamPolls in all. Polls are a millisecond
	// apart, and are counted because the process may stall again.
	quietPolls, streamPolls = 3, 20
)

func (a *arrivals) begin(now, arrived core.Time) {
	a.opening.Store(int64(arrived))
	a.prompt.Store(arrived < now && now.Sub(arrived) < promptMax)
	if now.Sub(arrived) >= stallMin {
		a.stalledUntil.Store(int64(now.Add(stallMemory)))
	}
}

func (a *arrivals) end() { a.opening.Store(0) }

// AwaitInput waits until readers see what the datagrams and frames have brought that are on this host now, if the node has lately stalled.
func (d *Driver) AwaitInput(ctx context.Context) {
	socket, tells := d.Transport.(transport.Waiting)
	began := d.Now()
	if !tells || (socket.Unread() < stallMin && int64(began) >= d.arrivals.stalledUntil.Load()) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, inputWaitMax)
	defer cancel()
	for ctx.Err() == nil {
		waited := d.Now().Sub(began) // first, so that a stall between the two makes no datagram seem new
		unread := socket.Unread() > waited
		opening := core.Time(d.arrivals.opening.Load())
		if !unread && (opening == 0 || opening > began) {
			d.awaitStreams(ctx)
			d.emptyInbox(ctx)
			return
		}
		<-time.After(time.Millisecond)
	}
}

// awaitStreams gives the readers of streams time to catch up, once after each stall. Behind TLS and their buffers, nothing tells how much waits.
func (d *Driver) awaitStreams(ctx context.Context) {
	stall, seen := d.arrivals.stalledUntil.Load(), d.streams.Stats()
	if stall == d.arrivals.streamsRead.Load() || seen.Open == 0 {
		return
	}
	for polls, quiet := 0, 0; polls < streamPolls && quiet < quietPolls; polls++ {
		if !sleep.For(ctx, time.Millisecond) {
			return
		}
		quiet++
		if now := d.streams.Stats(); now.FramesReceived != seen.FramesReceived {
			seen, quiet = now, 0
		}
	}
	d.arrivals.streamsRead.Store(stall)
}

// emptyInbox lets the loop handle the datagrams that wait for it. Unlike Do, it gives up on a loop that hangs.
func (d *Driver) emptyInbox(ctx context.Context) {
	done := make(chan struct{})
	command := func(l *Loop) {
		for range len(d.inbox) {
			l.receiveDatagram(<-d.inbox)
		}
		l.PublishFacts()
		close(done)
	}
	for commands := d.commands; ; commands = nil {
		select {
		case commands <- command:
		case <-done:
			return
		case <-ctx.Done():
			return
		case <-d.halted:
			return
		}
	}
}
