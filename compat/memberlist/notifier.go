package memberlist

import (
	"context"
	"time"
)

// notifier calls the program's delegates one at a time, in its own goroutine. A program may hold a
// lock while it calls this package, and take the same lock in a delegate.
type notifier struct {
	mu      monitor
	waiting []func()
	busy    time.Time // since when there have been calls to make; zero if there are none
}

// tell queues f, which is called after all functions that were queued before.
func (n *notifier) tell(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.waiting = append(n.waiting, f)
	if n.busy.IsZero() {
		n.busy = time.Now()
	}
	n.mu.wake()
}

// run makes the calls until ctx ends.
func (n *notifier) run(ctx context.Context) {
	var batch []func()
	takeBatch := func() bool {
		batch, n.waiting = n.waiting, nil
		if len(batch) == 0 {
			n.busy = time.Time{}
		}
		return len(batch) > 0
	}
	for n.mu.until(ctx, takeBatch) {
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
	get(ctx, done)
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
