package feed

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/view"
	"github.com/hearsay-gossip/hearsay/wire"
)

// messagesMax bounds the messages that wait for one subscriber. A subscriber that is a second
// late loses nothing at 8,000 messages a second. A larger queue would only take memory if a
// subscriber hangs.
const messagesMax = 8192

// MessageBytes returns how many bytes of messages may wait for one subscriber, where messageMax is
// the largest payload. It is as much as a node keeps for repair, so most of it is shared with that.
// One publisher may have two messages of the largest size on their way. With half of the limit, two
// publishers would be enough for a subscriber that reads all the time to lose some.
func MessageBytes(messageMax int) int { return max(16<<20, 4*(messageMax+wire.TopicMax)) }

// Messages returns the limit of a subscriber to messages.
func Messages(messageMax int) *Limit[view.Message] {
	return &Limit[view.Message]{
		Values: messagesMax,
		Bytes:  MessageBytes(messageMax),
		Size:   func(m *view.Message) int { return len(m.Topic) + len(m.Payload) },
		Marker: func(lost int, _ *view.Message) view.Message { return view.Message{Lagged: lost} },
	}
}

// lingerMax is for how long a queue takes values after its subscriber has gone. A program whose node runs
// on for longer than that has unsubscribed, and is not stopping.
const lingerMax = time.Minute

// lingering is the state of a queue that outlasts its subscription; see [Unread].
type lingering[T any] struct {
	gone time.Time // when the subscriber went; zero while it is there
	// If forwards is set, a value counts as read only when the subscriber has passed it on. Until then it is in taken.
	forwards bool
	taken    []entry[T]
	// dropped counts the values for which there was no room, since the queue was last empty.
	dropped Counts
	count   func(Counts, *T)
}

// drop notes a value that a marker stands for. l may be nil.
func (l *lingering[T]) drop(v *T) {
	if l != nil {
		l.count(l.dropped, v)
	}
}

// abandon notes that the subscriber has gone.
func (q *Queue[T]) abandon() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.linger.gone.IsZero() {
		q.linger.gone, q.lost = time.Now(), new(atomic.Uint64) // nobody is too slow
	}
}

// lapsed reports whether a queue has lingered for long enough, and then empties it.
func (q *Queue[T]) lapsed() bool {
	l := q.linger
	if l == nil || l.gone.IsZero() || time.Since(l.gone) <= lingerMax {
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

// Counts has a number of broadcasts for each origin and epoch. Its keys have no Seq.
type Counts map[view.MessageID]uint64

func (c Counts) add(m *view.Message) {
	if !m.Direct {
		c[view.MessageID{Origin: m.OriginID, Epoch: m.Epoch}] += uint64(max(m.Missed, 1))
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
	q.linger = &lingering[view.Message]{forwards: forwards, dropped: make(Counts), count: Counts.add}
	u.queues = append(u.queues, q)
}

// Count returns the most that one subscriber has not read. The sum would be too much, since each of them gets the report.
func (u *Unread) Count() Counts {
	u.mu.Lock()
	defer u.mu.Unlock()
	most := make(Counts)
	for _, q := range u.queues {
		for origin, n := range unreadOf(q) {
			most[origin] = max(most[origin], n)
		}
	}
	return most
}

func unreadOf(q *Queue[view.Message]) Counts {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.lapsed() {
		return nil
	}
	counts, entries := make(Counts), slices.Concat(q.linger.taken, q.entries[q.first:])
	if slices.ContainsFunc(entries, func(e entry[view.Message]) bool { return e.lost > 0 }) {
		maps.Copy(counts, q.linger.dropped)
	}
	for i := range entries {
		if entries[i].lost == 0 {
			counts.add(&entries[i].value)
		}
	}
	return counts
}
