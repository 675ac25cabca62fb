package publishers

import (
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/member"
)

// node has room in its window for some messages, and takes a few spare ones beyond that.
type node struct {
	room, spare int
	small       int // messages below this size pass
	published   []int
}

func (n *node) Room(_ member.Time, size int) congestion.Room {
	switch {
	case size < n.small, len(n.published) < n.room:
		return congestion.ForAll
	case len(n.published) < n.room+n.spare:
		return congestion.ForUrgent
	}
	return congestion.ForNone
}

func (n *node) call(number int, timeout time.Duration) *Call {
	return &Call{Timeout: timeout, Publish: func() { n.published = append(n.published, number) }}
}

func TestTheNewestCallGoesFirstAndNoneWaitsForEver(t *testing.T) {
	q, n := new(Queue), new(node)
	for i := range 7 {
		c := n.call(i, 0)
		c.Canceled = func() bool { return i == 1 || i == 5 }
		q.Add(member.Time(i), n, c)
	}
	n.room = 2
	q.Admit(member.Time(time.Second), n)
	n.room = 7
	q.Admit(member.Time(time.Minute), n)
	if want := []int{6, 4, 0, 3, 2}; !slices.Equal(n.published, want) {
		t.Errorf("the order is %v, want %v", n.published, want)
	}
}

func TestACallWithADeadlineTakesSpareRoomOrFails(t *testing.T) {
	q, n := new(Queue), &node{spare: 1}
	q.Add(0, n, n.call(1, 2*time.Second))
	q.Add(0, n, n.call(2, 2*time.Second))
	q.Admit(0, n)
	due := q.Deadline(0, n)
	if due != member.Time(time.Second) || len(n.published) > 0 {
		t.Fatalf("%v are published at once, and the next is due at %v", n.published, due)
	}
	q.Admit(due, n)
	n.room = 2
	q.Admit(2*due, n)
	if !slices.Equal(n.published, []int{2}) || q.Deadline(2*due, n) != member.Never {
		t.Errorf("%v are published, and %d wait", n.published, len(q.waiting))
	}
}

func TestWaitingCallsAreBounded(t *testing.T) {
	for size, want := range map[int]int{1: callsMax, bytesMax / 4: 4} {
		q, n := new(Queue), new(node)
		for q.Add(0, n, &Call{Size: size, Timeout: time.Second}) {
		}
		if len(q.waiting) != want {
			t.Errorf("%d calls with %d bytes wait, want %d", len(q.waiting), size, want)
		}
		if !q.Add(member.Time(time.Second), n, &Call{Size: size}) {
			t.Errorf("calls with %d bytes that have given up leave no room", size)
		}
	}
}

func TestCallsWithDeadlinesDoNotStarveOneWithout(t *testing.T) {
	for name, free := range map[string]func(*node){
		"urgent calls keep the window full": func(n *node) { n.spare++ },
		"each new call finds room":          func(n *node) { n.room++ },
	} {
		q, n := new(Queue), new(node)
		q.Add(0, n, n.call(0, 0))
		for second := 1; second <= 7; second++ {
			now := member.Time(second) * member.Time(time.Second)
			free(n)
			q.Add(now, n, n.call(second, 2*time.Second))
			q.Admit(now, n)
		}
		if !slices.Contains(n.published, 0) {
			t.Errorf("%s: only %v are published", name, n.published)
		}
	}
}

func TestAWaitingSmallCallPassesLargeOnes(t *testing.T) {
	q, n := new(Queue), new(node)
	for _, size := range []int{5000, 10, 6000} {
		c := n.call(size, 0)
		c.Size = size
		q.Add(0, n, c)
	}
	n.small = 1000
	q.Admit(0, n)
	if !slices.Equal(n.published, []int{10}) || q.Deadline(0, n) != member.Never {
		t.Errorf("%v are published, and the next is due at %v", n.published, q.Deadline(0, n))
	}
}
