// Package reliable implements the send queue for one kind of traffic to one peer.
//
// A [Queue] numbers its entries (queue.go), transmits them within a window (send.go), matches acks to them (acks.go), and
// finds those that are overdue (loss.go). It does not know what an entry carries. The caller chooses the timeouts, and
// decides whether an overdue entry is retransmitted or given up.
package reliable

import (
	"iter"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// LenMax bounds the entries of a queue, at 150 B each. Other limits stop a publisher earlier.
const LenMax = 2048

// Queue holds the items that are on their way to one peer. Acks arrive late, twice or out of order, so the queue
// gives each item a number, and keeps it in a ring buffer until the caller closes it. Numbers wrap around.
//
// The queue keeps these invariants:
//
//   - first <= unsent <= next. The entries in [first, unsent) were sent, and those in [unsent, next) were not.
//   - inFlight is the sum of the bytes of all entries, and fresh is that sum for the fresh entries.
//   - No entry is overdue before due.
//   - After Trim, the entry at first is not closed, unless the queue is empty.
//
// Add may move all entries in memory. Look an entry up again with At after any call that can add an entry.
type Queue[T any] struct {
	first, unsent, next wire.Number
	blocked             bool
	entries             []Entry[T]    // the entry with number n is at n modulo the length, a power of two
	again               []wire.Number // to be sent once more
	inFlight, fresh     int

	latest   member.Time // see NewestAcked
	answered member.Time // see LastAck
	replaced member.Time // see LastClosed
	due      member.Time
}

// New returns an empty queue whose numbers begin with first.
func New[T any](first wire.Number) Queue[T] {
	return Queue[T]{first: first, unsent: first, next: first, due: member.Never}
}

// Len returns the number of entries, including closed entries that Trim has not removed.
func (q *Queue[T]) Len() int { return int(q.next - q.first) }

// Waiting returns the number of entries that were not sent yet.
func (q *Queue[T]) Waiting() int { return int(q.next - q.unsent) }

// Cap returns for how many entries memory is allocated.
func (q *Queue[T]) Cap() int { return len(q.entries) }

// Oldest returns the first entry of a queue that is not empty.
func (q *Queue[T]) Oldest() *Entry[T] { return q.At(q.first) }

// NextToSend returns the number of the first entry that was not sent yet.
func (q *Queue[T]) NextToSend() wire.Number { return q.unsent }

// At returns the entry with a number, which must be in the queue.
// Entries move when the queue grows, so look an entry up again after any call that can add one.
func (q *Queue[T]) At(n wire.Number) *Entry[T] { return &q.entries[int(n)&(len(q.entries)-1)] }

// Find returns the entry with a number if it was sent and is not closed; otherwise nil.
func (q *Queue[T]) Find(n wire.Number) *Entry[T] {
	if n-q.first >= q.unsent-q.first {
		return nil
	}
	if e := q.At(n); e.state != Closed {
		return e
	}
	return nil
}

// All yields the entries in order, including closed entries. It does not yield entries that the loop adds.
func (q *Queue[T]) All() iter.Seq2[wire.Number, *Entry[T]] { return q.between(q.first, q.next) }

// Sent is like All for the entries that were sent.
func (q *Queue[T]) Sent() iter.Seq2[wire.Number, *Entry[T]] { return q.between(q.first, q.unsent) }

// Unsent is like All for the entries that were not sent yet.
func (q *Queue[T]) Unsent() iter.Seq2[wire.Number, *Entry[T]] { return q.between(q.unsent, q.next) }

func (q *Queue[T]) between(from, to wire.Number) iter.Seq2[wire.Number, *Entry[T]] {
	return func(yield func(wire.Number, *Entry[T]) bool) {
		for n := from; n != to; n++ {
			if !yield(n, q.At(n)) {
				return
			}
		}
	}
}

// Add queues an empty entry under the next number. It returns nil if the queue is full.
func (q *Queue[T]) Add() *Entry[T] {
	if q.Len() >= LenMax {
		return nil
	}
	if q.Len() == len(q.entries) {
		q.grow()
	}
	e := q.At(q.next)
	q.next++
	q.replaced = e.sent
	*e = Entry[T]{state: Queued, due: member.Never}
	return e
}

func (q *Queue[T]) grow() {
	bigger := Queue[T]{entries: make([]Entry[T], max(8, 2*len(q.entries)))}
	for n := q.first; n != q.next; n++ {
		*bigger.At(n) = *q.At(n)
	}
	q.entries = bigger.entries
}

// Close removes an entry that is acknowledged or given up. The caller has to trim the queue.
func (q *Queue[T]) Close(e *Entry[T]) {
	q.Settle(e)
	q.inFlight -= int(e.bytes)
	*e = Entry[T]{first: e.first, sent: e.ackDue()}
}

// Trim moves first past closed entries. A queue that becomes empty has no deadline.
func (q *Queue[T]) Trim() {
	for q.first != q.next && q.At(q.first).state == Closed {
		if q.first == q.unsent { // it was recalled before it was sent
			q.unsent++
		}
		q.first++
	}
	if q.Len() == 0 {
		q.due = member.Never
	}
}

// Free releases the buffer of an empty queue.
func (q *Queue[T]) Free() { q.entries, q.replaced = nil, 0 }
