// Package pace has the ways in which the goroutines of a map wait: between retries, for a change, and for each other.
package pace

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Retries pause for PauseMin at first, which is enough for news that is already on its way, and then for twice as
	// long each time. PauseMax bounds the delay that this adds to a recovery.
	PauseMin = 2 * time.Millisecond
	PauseMax = 250 * time.Millisecond
)

// Backoff is the last pause between retries. It is 0 before the first.
type Backoff time.Duration

// Wait pauses until the next retry, or until wake is ready.
func (b *Backoff) Wait(ctx context.Context, wake <-chan struct{}) {
	*b = Backoff(min(max(2*time.Duration(*b), PauseMin), PauseMax))
	timer := time.NewTimer(time.Duration(*b))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-wake:
	case <-ctx.Done():
	}
}

// Signal wakes all goroutines that wait for a change. It may be used under any lock.
type Signal struct {
	mu   sync.Mutex
	next chan struct{}
}

// Next returns a channel that the next call of Notify closes. Get it before you look at the state.
func (s *Signal) Next() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == nil {
		s.next = make(chan struct{})
	}
	return s.next
}

// Notify announces a change.
func (s *Signal) Notify() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next != nil {
		close(s.next)
		s.next = nil
	}
}

// Await waits until a condition holds, and reports whether it does. It gives up when ctx ends or closed is ready.
func (s *Signal) Await(ctx context.Context, closed <-chan struct{}, holds func() bool) bool {
	for {
		changed := s.Next()
		if holds() {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		case <-closed:
			return false
		}
	}
}

// Wake wakes the goroutine that reads a channel of capacity 1, unless it has been woken already.
func Wake(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Each calls f with the numbers from 0 to n-1, from at most limit goroutines. After an error it ends the context of the
// other calls, begins no further ones, and returns that error.
func Each(ctx context.Context, n, limit int, f func(ctx context.Context, i int) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var (
		next    atomic.Int64
		first   atomic.Pointer[error]
		running sync.WaitGroup
	)
	for range min(n, limit) {
		running.Go(func() {
			for i := int(next.Add(1)) - 1; i < n && first.Load() == nil; i = int(next.Add(1)) - 1 {
				if err := f(ctx, i); err != nil {
					first.CompareAndSwap(nil, &err)
					cancel()
				}
			}
		})
	}
	running.Wait()
	if err := first.Load(); err != nil {
		return *err
	}
	return nil
}
