package reliable

import (
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// InFlight returns the bytes that were sent and are not acknowledged.
func (q *Queue[T]) InFlight() int { return q.inFlight }

// FreshBytes returns the part of the bytes in flight that takes up the congestion window.
func (q *Queue[T]) FreshBytes() int { return q.fresh }

// Blocked reports whether the last call of Send left entries waiting.
func (q *Queue[T]) Blocked() bool { return q.blocked }

// Send calls write for up to count waiting entries, while fewer than window bytes are in flight. write must call Wrote.
func (q *Queue[T]) Send(count, window int, write func(wire.Number, *Entry[T])) {
	for ; count > 0 && q.unsent != q.next && q.inFlight < window; count-- {
		n := q.unsent
		q.unsent++
		e := q.At(n)
		if e.state != Queued {
			q.Trim()
			continue
		}
		e.state = Sent
		write(n, e)
	}
	q.blocked = q.unsent != q.next
}

// Resend calls write for the entries that Repeat has scheduled, and that still lack an ack. write must call Wrote.
func (q *Queue[T]) Resend(write func(wire.Number, *Entry[T])) {
	for _, n := range q.again {
		if e := q.Find(n); e != nil && e.state == Sent && e.again {
			e.again = false
			write(n, e)
		}
	}
	q.again = q.again[:0]
}

// Wrote takes note that an entry was written into a packet, in which it takes size bytes. If limited is set, its first
// transmission takes up the congestion window until it is settled.
func (q *Queue[T]) Wrote(now member.Time, e *Entry[T], size int, limited bool) {
	q.Settle(e)
	q.inFlight += size - int(e.bytes) // the age in a repeated relay may take more bytes
	e.bytes = int32(size)
	if e.tries == 0 {
		e.first, e.fresh = now, limited
	}
	if e.fresh {
		q.fresh += size
	}
	e.tries++
	e.sent = now
}

// Settle takes note that the first copy of an entry has left the network: it has arrived, or is taken for lost.
func (q *Queue[T]) Settle(e *Entry[T]) {
	if e.fresh {
		q.fresh, e.fresh = q.fresh-int(e.bytes), false
	}
}

// Promote moves the queued entries that are urgent before the others, and returns how many they are. Nobody
// knows the number of an entry before it is sent.
func (q *Queue[T]) Promote(urgent func(*T) bool) int {
	front := q.unsent
	for n := q.unsent; n != q.next; n++ {
		if !urgent(&q.At(n).Item) {
			continue
		}
		for m := n; m != front; m-- {
			*q.At(m), *q.At(m - 1) = *q.At(m - 1), *q.At(m)
		}
		front++
	}
	return int(front - q.unsent)
}
