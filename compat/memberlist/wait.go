package memberlist

import (
	"context"
	"iter"
	"sync"
	"time"
)

// signal wakes the goroutine that waits on c, a channel of capacity 1.
func signal(c chan struct{}) { tryPut(c, struct{}{}) }

// tryPut sends a value if that needs no waiting, and reports whether it did.
func tryPut[T any](c chan<- T, v T) bool {
	select {
	case c <- v:
		return true
	default:
		return false
	}
}

// put sends a value. It reports false if ctx ends first.
func put[T any](ctx context.Context, c chan<- T, v T) bool {
	select {
	case c <- v:
		return true
	case <-ctx.Done():
		return false
	}
}

// get receives a value. It reports false if ctx ends first, or c is closed.
func get[T any](ctx context.Context, c <-chan T) (v T, ok bool) {
	select {
	case v, ok = <-c:
	case <-ctx.Done():
	}
	return v, ok
}

// received returns the values of c until that is closed, or ctx ends.
func received[T any](ctx context.Context, c <-chan T) iter.Seq[T] {
	return func(yield func(T) bool) {
		for v, ok := get(ctx, c); ok && yield(v); {
			v, ok = get(ctx, c)
		}
	}
}

// sleep waits for some time, and reports whether ctx has lasted.
func sleep(ctx context.Context, d time.Duration) bool {
	_, lasted := get(ctx, time.After(d))
	return lasted
}

// closesWithin waits for some time at most, and reports whether c was closed.
func closesWithin(c <-chan struct{}, d time.Duration) bool {
	select {
	case <-c:
		return true
	case <-time.After(d):
		return false
	}
}

// monitor is a lock with which goroutines can wait for a change of what it guards.
type monitor struct {
	sync.Mutex
	changed chan struct{} // nil if nobody waits
}

// wake makes those that wait look again. The lock is held.
func (m *monitor) wake() {
	if m.changed != nil {
		close(m.changed)
		m.changed = nil
	}
}

// until waits until done, which is called with the lock, returns true. It returns false if ctx ends first.
func (m *monitor) until(ctx context.Context, done func() bool) bool {
	m.Lock()
	defer m.Unlock()
	for !done() {
		if ctx.Err() != nil {
			return false
		}
		if m.changed == nil {
			m.changed = make(chan struct{})
		}
		changed := m.changed
		m.Unlock()
		get(ctx, changed)
		m.Lock()
	}
	return true
}
