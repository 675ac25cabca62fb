package catalog

import (
	"context"
	"sync"
	"time"
)

const (
	// gatherTime is how long changes are gathered after waiters were woken, before they
	// are woken again: a node that joins with 100 services wakes the watchers of nodes
	// once, not 100 times.
	gatherTime = 50 * time.Millisecond
	// futureWait is how long a reader waits if its index is larger than the present one. Such an
	// index comes from another agent, or from a time before the clock was set back.
	futureWait = time.Second
)

// waiters are the readers that wait for an index to grow. Readers change them with the catalogue's lock for
// reading and mu, so that a thousand of them do not hold up DNS. A step has the lock for writing, and needs no more.
type waiters struct {
	mu      sync.Mutex
	byTopic map[Topic]*waiting
	due     []*waiting // their topics have changed
	woken   time.Time
}

// waiting are the readers of one topic.
type waiting struct {
	count   int
	changed chan struct{} // closed to wake them
}

// deadline returns when waiters must be woken; zero if none must.
func (w *waiters) deadline() time.Time {
	if len(w.due) == 0 {
		return time.Time{}
	}
	return w.woken.Add(gatherTime)
}

// wake wakes the readers of topics that have changed, now or at the deadline.
func (c *common) wake(now time.Time, changed []Topic) {
	w := &c.waiters
	for _, t := range changed {
		if readers := w.byTopic[t]; readers != nil {
			w.due = append(w.due, readers)
			delete(w.byTopic, t)
		}
	}
	if len(w.due) == 0 || now.Before(w.deadline()) {
		return
	}
	for _, readers := range w.due {
		close(readers.changed)
	}
	w.due, w.woken = nil, now
}

// Wait waits until the index of a topic is larger than seen, or the context ends, and returns the
// index. If seen is larger than the topic's present index, it waits for the next change, and for a second
// at most. After [Catalog.Close] it does not wait.
func (r *Reader) Wait(ctx context.Context, t Topic, seen uint64) uint64 {
	index, readers := r.await(t, seen)
	if readers == nil {
		return index
	}
	var enough <-chan time.Time
	if seen > index {
		enough = time.After(futureWait)
	}
	select {
	case <-readers.changed:
		return r.Index(t)
	case <-ctx.Done():
	case <-r.ctx.Done():
	case <-enough:
	}
	return r.leave(t, readers)
}

// await returns the index of a topic. Unless that is above seen, it counts the caller among the readers
// that wait for it.
func (r *Reader) await(t Topic, seen uint64) (uint64, *waiting) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	r.waiters.mu.Lock()
	defer r.waiters.mu.Unlock()
	index, w := r.machine.Index(t), &r.waiters
	if index > seen {
		return index, nil
	}
	if w.byTopic[t] == nil {
		w.byTopic[t] = &waiting{changed: make(chan struct{})}
	}
	w.byTopic[t].count++
	return index, w.byTopic[t]
}

// leave ends a wait that was not woken, and returns the index of the topic.
func (r *Reader) leave(t Topic, readers *waiting) uint64 {
	r.mu.RLock()
	defer r.mu.RUnlock()
	r.waiters.mu.Lock()
	defer r.waiters.mu.Unlock()
	if readers.count--; readers.count == 0 && r.waiters.byTopic[t] == readers {
		delete(r.waiters.byTopic, t)
	}
	return r.machine.Index(t)
}
