package feed

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/view"
)

// lingerMax is for how long a queue takes values after its subscriber has gone. A program whose node runs
// on for longer than that has unsubscribed, and is not stopping.
const lingerMax = time.Minute

// lingering is the state of a queue that outlasts its subscription; see [Unread].
type lingering[T any] struct {
	gone  bool      // the subscriber is
	since time.Time // of the first push after that
	// If forwards is set, a value counts as read only when the subscriber has passed it on. Until then it is in taken.
	forwards bool
	taken    []entry[T]
}

// abandon notes that the subscriber has gone.
func (q *Queue[T]) abandon() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.linger.gone, q.lost = true, new(atomic.Uint64) // nobody is too slow
}

// lapsed reports whether a queue has lingered for long enough, and then empties it.
func (q *Queue[T]) lapsed() bool {
	l := q.linger
	if l == nil || !l.gone {
		return false
	}
	if l.since.IsZero() {
		l.since = time.Now()
	}
	if time.Since(l.since) <= lingerMax {
		return false
	}
	q.buffer, q.entries, q.first, l.taken = nil, nil, 0, nil
	return true
}

// passed notes that the subscriber has passed on the last value.
func (q *Queue[T]) passed() {
	if q.linger != nil && q.linger.forwards {
		q.mu.Lock()
		defer q.mu.Unlock()
		clear(q.linger.taken)
		q.linger.taken = q.linger.taken[:0]
	}
}

// Unread finds the broadcasts that a node has delivered and its subscribers have not read. The zero value is
// ready for use.
type Unread struct {
	mu     sync.Mutex
	queues []*Queue[view.Message]
}

// Follow adds a queue that is not subscribed yet. forwards says that its subscriber passes each message on, and
// breaks off if it cannot.
func (u *Unread) Follow(q *Queue[view.Message], forwards bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	q.linger = &lingering[view.Message]{forwards: forwards}
	u.queues = append(u.queues, q)
}

// Count returns how many are unread of each origin and epoch; the keys have no Seq. A marker counts as all that it
// stands for.
func (u *Unread) Count() map[view.MessageID]uint64 {
	u.mu.Lock()
	defer u.mu.Unlock()
	counts := make(map[view.MessageID]uint64)
	add := func(entries []entry[view.Message]) {
		for i := range entries {
			if m, lost := &entries[i].value, entries[i].lost; !m.Direct || lost > 1 {
				counts[view.MessageID{Origin: m.OriginID, Epoch: m.Epoch}] += uint64(max(lost, 1) + max(m.Missed-1, 0))
			}
		}
	}
	for _, q := range u.queues {
		q.mu.Lock()
		if !q.lapsed() {
			add(q.linger.taken)
			add(q.entries[q.first:])
		}
		q.mu.Unlock()
	}
	return counts
}
