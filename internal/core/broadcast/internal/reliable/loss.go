package reliable

import (
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Due returns a time before which no entry is overdue.
func (q *Queue[T]) Due() member.Time { return q.due }

// SetDue sets when the ack or the report for an entry is overdue.
func (q *Queue[T]) SetDue(e *Entry[T], due member.Time) {
	e.due = due
	q.due = min(q.due, due)
}

// EachOverdue calls visit for each entry whose ack or report is overdue, and sets when the next one
// is due.
func (q *Queue[T]) EachOverdue(now member.Time, visit func(wire.Number)) {
	q.due = member.Never
	for n, end := q.first, q.unsent; n != end; n++ {
		e := q.At(n)
		if e.state == Closed || e.again {
			continue
		}
		if now >= e.due {
			visit(n)
			e = q.At(n) // the queue may have grown
		}
		if e.state == Sent || e.state == Entrusted {
			q.due = min(q.due, e.due)
		}
	}
	q.Trim()
}

// Repeat lets an entry be sent once more.
func (q *Queue[T]) Repeat(n wire.Number) {
	e := q.At(n)
	e.again, e.due = true, member.Never // until it is sent
	q.again = append(q.again, n)
}

// SkipTry counts a retransmission that the caller has withheld.
func (q *Queue[T]) SkipTry(e *Entry[T]) { e.tries++ }

// Restart treats an entry in flight as if it had just been sent for the first time.
func (q *Queue[T]) Restart(now member.Time, e *Entry[T]) { e.first, e.sent, e.tries = now, now, 1 }
