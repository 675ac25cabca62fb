package memberlist

import (
	"context"
	"sync"
	"time"
)

// notifier calls the program's delegates one at a time, in its own goroutine. A program may hold a
// lock while it calls this package, and take the same lock in a delegate.
type notifier struct {
	mu      sync.Mutex
	waiting []func()
	busy    time.Time // since when there have been calls to make; zero if there are none
	more    chan struct{}
}

func newNotifier() *notifier { return &notifier{more: make(chan struct{}, 1)} }

// tell queues f, which is called after all functions that were queued before.
func (n *notifier) tell(f func()) {
	n.mu.Lock()
	if n.waiting = append(n.waiting, f); n.busy.IsZero() {
		n.busy = time.Now()
	}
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
		n.mu.Lock()
		if len(n.waiting) == 0 {
			n.busy = time.Time{}
		}
		n.mu.Unlock()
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

// catchUpMax is for how long calls that are still to be made hold up others. A delegate may be waiting for those.
const catchUpMax = time.Second

// catchUp is settle, unless there is nothing to wait for, or the calls have gone on for too long.
func (n *notifier) catchUp(ctx context.Context) {
	n.mu.Lock()
	until := n.busy.Add(catchUpMax)
	n.mu.Unlock()
	if time.Now().Before(until) {
		ctx, cancel := context.WithDeadline(ctx, until)
		defer cancel()
		n.settle(ctx)
	}
}
