package main

import (
	"context"
	"sync"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// Limits of the events that wait for their command. They are read before the command is ready for
// them, since an agent disconnects readers that are too slow.
const (
	backlogEvents = 100_000
	backlogBytes  = 256 << 20
)

// waitingEvents are the events that wait for a command. One goroutine puts them, another takes them.
type waitingEvents struct {
	mu     sync.Mutex
	events []api.Event
	bytes  int
	lost   int           // since the last take, for lack of room
	ended  bool          // no more will come
	more   chan struct{} // a token when something has changed
}

func newWaitingEvents() *waitingEvents { return &waitingEvents{more: make(chan struct{}, 1)} }

func (b *waitingEvents) signal() {
	select {
	case b.more <- struct{}{}:
	default:
	}
}

func sizeOf(e *api.Event) int {
	if e.Message == nil || e.Message.Payload == nil {
		return 0
	}
	return len(*e.Message.Payload)
}

// put adds an event, or counts it as lost.
func (b *waitingEvents) put(e api.Event) {
	b.mu.Lock()
	defer b.mu.Unlock()
	defer b.signal()
	if len(b.events) >= backlogEvents || b.bytes >= backlogBytes {
		b.lost++
		return
	}
	b.events = append(b.events, e)
	b.bytes += sizeOf(&e)
}

func (b *waitingEvents) end() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.ended = true
	b.signal()
}

func (b *waitingEvents) waiting() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.events)
}

// take returns the next event, and how many events were lost since the last call. found is false if
// the queue is empty and has ended, or if ctx is done.
func (b *waitingEvents) take(ctx context.Context) (e api.Event, lost int, found bool) {
	for ctx.Err() == nil {
		b.mu.Lock()
		if len(b.events) > 0 {
			e, b.events = b.events[0], b.events[1:]
			b.bytes -= sizeOf(&e)
			lost, b.lost = b.lost, 0
			b.mu.Unlock()
			return e, lost, true
		}
		ended := b.ended
		b.mu.Unlock()
		if ended {
			break
		}
		select {
		case <-b.more:
		case <-ctx.Done():
		}
	}
	return e, 0, false
}
