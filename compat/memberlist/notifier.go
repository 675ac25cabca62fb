package memberlist

import (
	"context"
	"sync"
)

// notifier calls the program's delegates one at a time, in its own goroutine. A program may hold a
// lock while it calls this package, and take the same lock in a delegate.
type notifier struct {
	mu      sync.Mutex
	waiting []func()
	more    chan struct{}
}

func newNotifier() *notifier { return &notifier{more: make(chan struct{}, 1)} }

// tell queues f, which is called after all functions that were queued before.
func (n *notifier) tell(f func()) {
	n.mu.Lock()
	n.waiting = append(n.waiting, f)
	n.mu.Unlock()
	select {
	case n.more <- struct{}{}:
	default:
	}
}

// run makes the calls until ctx ends.
func (n *notifier) run(ctx context.Context) {
	for {
		select {
		case <-n.more:
		case <-ctx.Done():
			return
		}
		n.mu.Lock()
		batch := n.waiting
		n.waiting = nil
		n.mu.Unlock()
		for _, f := range batch {
			if ctx.Err() != nil {
				return
			}
			f()
		}
	}
}

// settle waits until all functions that were queued before have been called, or ctx ends.
func (n *notifier) settle(ctx context.Context) {
	done := make(chan struct{})
	n.tell(func() { close(done) })
	select {
	case <-done:
	case <-ctx.Done():
	}
}
