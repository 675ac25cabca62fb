package memberlist

import (
	"context"
	"sync"
)

// inbox holds messages until Delegate.NotifyMsg has taken them, one after another. As in
// memberlist, those that came over streams keep their order, and of a burst of packets the
// newest comes first.
type inbox struct {
	max int

	mu      sync.Mutex
	ordered [][]byte
	packets [][]byte
	held    bool // whether packets wait, see hold
	open    bool // set once a state was merged; packets are never held after that
	more    chan struct{}
	room    chan struct{}
}

func newInbox(limit int) *inbox {
	return &inbox{max: max(limit, 1), more: make(chan struct{}, 1), room: make(chan struct{}, 1)}
}

// putPackets adds messages that may get lost, and returns how many find no room.
func (b *inbox) putPackets(messages ...[]byte) (dropped int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	fit := min(len(messages), max(b.max-len(b.packets), 0))
	b.packets = append(b.packets, messages[:fit]...)
	signal(b.more)
	return len(messages) - fit
}

// putOrdered adds a message that must not get lost. It waits for room.
func (b *inbox) putOrdered(ctx context.Context, message []byte) {
	for {
		b.mu.Lock()
		if len(b.ordered) < b.max {
			b.ordered = append(b.ordered, message)
			b.mu.Unlock()
			signal(b.more)
			return
		}
		b.mu.Unlock()
		select {
		case <-b.room:
		case <-ctx.Done():
			return
		}
	}
}

func (b *inbox) take() (message []byte, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.ordered) > 0 {
		message, b.ordered = b.ordered[0], b.ordered[1:]
		signal(b.room)
		return message, true
	}
	last := len(b.packets) - 1
	if last < 0 || b.held {
		return nil, false
	}
	message, b.packets[last] = b.packets[last], nil
	b.packets = b.packets[:last]
	return message, true
}

// hold keeps packets here until release, while the node joins its first cluster. So the program
// gets the state of the cluster first, and the messages that came earlier after it. Serf then
// ignores the messages that are part of the state.
func (b *inbox) hold() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.held = !b.open
}

// merged says that the program has the state of a cluster.
func (b *inbox) merged() {
	b.mu.Lock()
	b.open = true
	b.mu.Unlock()
	b.release()
}

func (b *inbox) release() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.held = false
	signal(b.more)
}

// run hands all messages to notify until ctx ends.
func (b *inbox) run(ctx context.Context, notify func([]byte)) {
	for {
		select {
		case <-b.more:
		case <-ctx.Done():
			return
		}
		for ctx.Err() == nil {
			message, ok := b.take()
			if !ok {
				break
			}
			notify(message)
		}
	}
}

// signal wakes the goroutine that waits on c, a channel of capacity 1.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
