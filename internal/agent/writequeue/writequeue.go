// Package writequeue lets HTTP writes wait while the node refuses writes because of its backlog.
package writequeue

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

const (
	// WaitMax is how long a write may wait. At the lowest write rate, the largest value delays the next write by 8 s.
	WaitMax = 10 * time.Second
	// retryEvery is the pause between two attempts. A gigabit link needs longer to drain a backlog that limits writes,
	// so it does not become idle in between.
	retryEvery = 20 * time.Millisecond
	// bytesMax bounds the memory of the waiting writes. It has room for 120 of the largest values.
	bytesMax = 64 << 20
	// requestBytes is added to the size of each write, for its goroutine, headers and buffers.
	requestBytes = 32 << 10
)

// Queue slows fast clients down instead of refusing them, because Consul's clients do not retry after status 429.
// Only the oldest waiting write is retried, so the load on the node does not grow with the number of clients.
// A Queue is safe for concurrent use.
type Queue struct {
	turn  chan struct{} // has an element while a write is being retried
	bytes atomic.Int64  // of the waiting writes
}

// New returns an empty queue.
func New() *Queue { return &Queue{turn: make(chan struct{}, 1)} }

// Do calls write until it returns something other than [hearsay.ErrFactsBusy], and returns that result. A call that
// returns ErrFactsBusy must have changed nothing. The argument size is the number of bytes that the write holds.
//
// Do gives up with an error that wraps ErrFactsBusy after [WaitMax], or at once if the queue is full.
// If ctx ends during the wait, Do returns the context's error. In all these cases the write was not made.
func (q *Queue) Do(ctx context.Context, size int64, write func() error) error {
	// The first attempt skips the queue, because a backlog does not affect invalid requests or most deletions.
	err := write()
	if !errors.Is(err, hearsay.ErrFactsBusy) {
		return err
	}
	size += requestBytes
	defer q.bytes.Add(-size)
	if q.bytes.Add(size) > bytesMax {
		return fmt.Errorf("nothing was written, because too many writes are waiting for the backlog to drain: %w", err)
	}
	wait, cancel := context.WithTimeout(ctx, WaitMax)
	defer cancel()
	select {
	case q.turn <- struct{}{}:
		defer func() { <-q.turn }()
	case <-wait.Done():
	}
	for wait.Err() == nil {
		if err = write(); !errors.Is(err, hearsay.ErrFactsBusy) {
			return err
		}
		sleep.For(wait, retryEvery)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return fmt.Errorf("nothing was written, because the backlog did not drain within %v: %w", WaitMax, err)
}
