package locks

import (
	"context"
	"sync"
)

// sharedReads lets concurrent callers with the same question share a read of etcd. A caller never joins a read that has
// already begun, because that read may miss a write that was acknowledged before the call. It waits for the next read.
type sharedReads[Q comparable, R any] struct {
	mu     sync.Mutex
	queues map[Q]*readQueue[R]
}

// readQueue exists while a read for its question is running.
type readQueue[R any] struct {
	running int
	next    *sharedRead[R] // begins when a running read ends; nil if nobody waits
}

type sharedRead[R any] struct {
	read   func() (R, error)
	done   chan struct{} // is closed when the fields below are set
	result R
	err    error
}

// do calls read at once if fewer than limit reads for the question are running. Otherwise it returns the result of the next
// shared read, which the caller must not change. That read runs with the context open, because any caller may give up.
func (sr *sharedReads[Q, R]) do(ctx, open context.Context, question Q, limit int, read func(context.Context) (R, error)) (R, error) {
	sr.mu.Lock()
	q := sr.queues[question]
	if q == nil {
		if sr.queues == nil {
			sr.queues = make(map[Q]*readQueue[R])
		}
		q = new(readQueue[R])
		sr.queues[question] = q
	}
	if q.running < limit {
		q.running++
		sr.mu.Unlock()
		defer sr.finish(question, q)
		return read(ctx)
	}
	if q.next == nil {
		q.next = &sharedRead[R]{read: func() (R, error) { return read(open) }, done: make(chan struct{})}
	}
	next := q.next
	sr.mu.Unlock()
	select {
	case <-next.done:
		return next.result, next.err
	case <-ctx.Done():
		return *new(R), ctx.Err()
	}
}

// finish hands the place of a read that has ended to the waiting callers.
func (sr *sharedReads[Q, R]) finish(question Q, q *readQueue[R]) {
	sr.mu.Lock()
	defer sr.mu.Unlock()
	if next := q.next; next != nil {
		q.next = nil
		go func() {
			next.result, next.err = next.read()
			close(next.done)
			sr.finish(question, q)
		}()
		return
	}
	q.running--
	if q.running == 0 {
		delete(sr.queues, question)
	}
}
