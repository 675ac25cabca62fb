package hang

import (
	"sync"
	"time"
)

// queueMax is how many writes may wait: the log of some minutes, in less than a megabyte.
const queueMax = 1024

// Queue makes writes one after another, and lets their callers go on if the writes hang. It is safe for
// concurrent use.
type Queue struct {
	Watch    *Watch
	What     string        // the name of a write as an operation
	Patience time.Duration // how long a caller waits for its write

	mu      sync.Mutex
	waiting []write // the first one is under way; a goroutine runs while there is one
}

type write struct {
	do    func()
	since time.Time
	done  chan struct{}
}

// Do adds a write, and normally returns when it is done. It does not wait longer than until the oldest
// write in the queue has used up the patience. It returns false if the queue is full, and f is dropped.
func (q *Queue) Do(f func()) bool {
	w := write{f, time.Now(), make(chan struct{})}
	q.mu.Lock()
	if len(q.waiting) >= queueMax {
		q.mu.Unlock()
		return false
	}
	q.waiting = append(q.waiting, w)
	if len(q.waiting) == 1 {
		go q.run(w)
	}
	left := q.Patience - time.Since(q.waiting[0].since)
	q.mu.Unlock()
	await(w.done, left)
	return true
}

// Flush waits until the writes so far are done, but not for a write that hangs. It reports whether they
// are done.
func (q *Queue) Flush() bool {
	q.mu.Lock()
	if len(q.waiting) == 0 {
		q.mu.Unlock()
		return true
	}
	first, last := q.waiting[0], q.waiting[len(q.waiting)-1]
	q.mu.Unlock()
	return await(last.done, Limit-time.Since(first.since))
}

func await(done <-chan struct{}, limit time.Duration) bool {
	select {
	case <-done:
		return true
	case <-time.After(limit):
		return false
	}
}

func (q *Queue) run(next write) {
	for more := true; more; next, more = q.finish() {
		end := q.Watch.Begin(q.What)
		next.do()
		end()
	}
}

// finish removes the first write, and returns the next one.
func (q *Queue) finish() (next write, more bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	close(q.waiting[0].done)
	q.waiting[0] = write{}
	q.waiting = q.waiting[1:]
	if len(q.waiting) == 0 {
		return write{}, false
	}
	return q.waiting[0], true
}
