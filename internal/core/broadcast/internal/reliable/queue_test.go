package reliable

import (
	"math"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

func TestAQueueCountsAcrossTheEndOfItsNumbers(t *testing.T) {
	q := New[int](math.MaxUint32 - 5)
	var numbers []wire.Number
	for range 20 {
		numbers = append(numbers, q.next)
		q.Add().state = Sent
		q.unsent++
	}
	if q.Len() != 20 || q.next != 14 {
		t.Fatalf("%d open, next %d", q.Len(), q.next)
	}
	for i, n := range numbers {
		if e := q.Find(n); e == nil || e != q.At(n) {
			t.Fatalf("number %d is not found", n)
		}
		from, to := q.clip(n, 3)
		if want := min(3, 20-i); from != n || int(to-from) != want {
			t.Fatalf("clip(%d, 3) = %d, %d", n, from, to)
		}
	}
	if from, to := q.clip(numbers[0]-10, 15); from != q.first || int(to-from) != 5 {
		t.Errorf("a run that begins before: %d, %d", from, to)
	}
	for _, n := range []wire.Number{numbers[0] - 1, q.next, q.next + 1<<31} {
		if from, to := q.clip(n, 1); from != to || q.Find(n) != nil {
			t.Errorf("number %d, which was not sent, is found", n)
		}
	}
	for _, n := range numbers[1:] {
		*q.At(n) = Entry[int]{}
	}
	if q.Trim(); q.first != numbers[0] {
		t.Error("trim removed open entries")
	}
	*q.At(numbers[0]) = Entry[int]{}
	if q.Trim(); q.first != q.next || q.Len() != 0 {
		t.Error("closed entries are still counted")
	}
}

func TestAQueueIsBounded(t *testing.T) {
	q := New[int](7)
	for i := range LenMax {
		if q.Add() == nil {
			t.Fatalf("full at %d", i)
		}
	}
	if q.Add() != nil || len(q.entries) != LenMax {
		t.Errorf("%d entries taken, room for %d", q.Len(), len(q.entries))
	}
}
