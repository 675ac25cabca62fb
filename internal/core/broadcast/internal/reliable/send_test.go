package reliable

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// writeTo returns a function that transmits entries of 100 bytes, and appends their items to a string.
func writeTo(q *Queue[rune], now member.Time, written *string) func(wire.Number, *Entry[rune]) {
	return func(_ wire.Number, e *Entry[rune]) {
		*written += string(e.Item)
		q.Wrote(now, e, 100, true)
		q.SetDue(e, now+10)
	}
}

func queueOf(items string) *Queue[rune] {
	q := New[rune](0)
	for _, item := range items {
		q.Add().Item = item
	}
	return &q
}

func acknowledge(q *Queue[rune], first wire.Number, length int) {
	for _, e := range q.Run(first, length) {
		if e.State() == Sent {
			q.Acked(2, e)
			q.Close(e)
		}
	}
	q.Trim()
}

func TestAcksOpenTheWindow(t *testing.T) {
	q, written := queueOf("abcd"), ""
	q.Send(4, 200, writeTo(q, 1, &written))
	if written != "ab" || !q.Blocked() {
		t.Fatalf("sent %q, blocked is %t", written, q.Blocked())
	}
	acknowledge(q, 1, 100) // includes numbers that were not sent
	acknowledge(q, 1, 1)
	q.Send(4, 200, writeTo(q, 3, &written))
	if written != "abc" || q.InFlight() != 200 || q.FreshBytes() != 200 {
		t.Fatalf("sent %q, with %d bytes in flight, %d of them fresh", written, q.InFlight(), q.FreshBytes())
	}
}

func TestOnlyEntriesThatStillLackAnAckAreRetransmitted(t *testing.T) {
	q, written := queueOf("abc"), ""
	q.Send(3, 1000, writeTo(q, 1, &written))
	acknowledge(q, 1, 1)
	q.EachOverdue(10, func(n wire.Number) { t.Errorf("entry %d is overdue too early", n) })
	q.EachOverdue(q.Due(), q.Repeat)
	acknowledge(q, 0, 1)
	q.Resend(writeTo(q, 11, &written))
	if written != "abcc" || q.InFlight() != 100 || q.FreshBytes() != 0 || q.Due() != 21 {
		t.Fatalf("sent %q, and the queue is %+v", written, q)
	}
}

func TestUrgentEntriesGoFirstAndRecalledEntriesAreSkipped(t *testing.T) {
	q, written := queueOf("aXbcY"), ""
	q.Close(q.At(2))
	urgent := q.Promote(func(item *rune) bool { return *item == 'X' || *item == 'Y' })
	q.Send(q.Waiting(), 1000, writeTo(q, 1, &written))
	if urgent != 2 || written != "XYac" {
		t.Fatalf("sent %q, with %d urgent entries", written, urgent)
	}
}
