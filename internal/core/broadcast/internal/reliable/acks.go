package reliable

import (
	"iter"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// RunMax bounds the numbers of one run in an ack or a report.
const RunMax = 1 << 15

// NewestAcked returns when the newest acknowledged entry was first sent. Earlier entries without an ack were overtaken.
func (q *Queue[T]) NewestAcked() member.Time { return q.latest }

// LastAck returns when the last ack arrived, or 0 if none has.
func (q *Queue[T]) LastAck() member.Time { return q.answered }

// Run yields the entries that a run of numbers from the peer refers to. It ignores numbers that were never sent, or were trimmed.
func (q *Queue[T]) Run(first wire.Number, length int) iter.Seq2[wire.Number, *Entry[T]] {
	// With clip outside the closure, Run would be too large to inline, and each ack would allocate.
	return func(yield func(wire.Number, *Entry[T]) bool) { q.between(q.clip(first, length))(yield) }
}

// clip returns the part of a run of numbers that was sent and may be open, as [from, to).
func (q *Queue[T]) clip(first wire.Number, length int) (from, to wire.Number) {
	open := q.unsent - q.first
	switch skip := first - q.first; {
	case skip < open:
		return first, first + min(wire.Number(length), open-skip)
	case -skip < wire.Number(length): // it begins before
		return q.first, q.first + min(wire.Number(length)+skip, open)
	}
	return q.first, q.first
}

// Acked takes note that the peer has acknowledged an entry. The caller then closes or entrusts it.
func (q *Queue[T]) Acked(now member.Time, e *Entry[T]) {
	q.latest = max(q.latest, e.first)
	q.Settle(e)
	q.inFlight -= int(e.bytes)
	e.bytes = 0
	q.answered = now
}

// OnAnyAck records that an ack has arrived, even if it is for no open entry.
func (q *Queue[T]) OnAnyAck(now member.Time) { q.answered = now }

// Entrust keeps an acknowledged entry open, since the peer still owes a report for it.
func (q *Queue[T]) Entrust(e *Entry[T]) { e.state = Entrusted }

// LastOf returns the entry for the last number of a run, even if it is closed. It returns nil if the entry has lost its place.
func (q *Queue[T]) LastOf(run *wire.AckRun) *Entry[T] {
	n := run.First + wire.Number(run.Length) - 1
	if age := q.next - n; age == 0 || age > wire.Number(len(q.entries)) {
		return nil
	}
	return q.At(n)
}

// LastClosed returns when the last of a run of numbers was sent, if that entry is closed and the ack of its last
// copy was still due; otherwise 0. A closed entry keeps its place until a new one needs it. From then on the last entry
// that has lost its place stands in for it. A busy sender behind a long queue would otherwise measure nothing.
func (q *Queue[T]) LastClosed(run *wire.AckRun) member.Time {
	n := run.First + wire.Number(run.Length) - 1
	switch age := q.next - n; {
	case age == 0 || age > RunMax:
		return 0
	case age > wire.Number(len(q.entries)):
		return q.replaced
	case q.At(n).state != Closed:
		return 0
	}
	return q.At(n).sent
}
