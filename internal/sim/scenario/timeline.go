package scenario

import "time"

// Status is the state of a node at a moment. If several apply, it is the worst.
type Status uint8

// The statuses, from the best to the worst.
const (
	// Right: its view of all others is right.
	Right Status = iota
	// Doubting: it suspects a member.
	Doubting
	// Behind: it lists a node as alive that has stopped or is cut off.
	Behind
	// Mistaken: it lists as dead, or does not know, a node that runs and is
	// connected to it.
	Mistaken
	// Frozen: it is paused.
	Frozen
	// Down: it does not run, or has left.
	Down
	statuses
)

// Statuses is the number of statuses.
const Statuses = int(statuses)

// Timeline says when the view of each node was right or wrong. Times are since time 0 of the
// script.
type Timeline struct {
	Nodes  int
	Length time.Duration
	// Changes are in order of time; before its first one a node is Down.
	Changes []Change
	// Learnt is when nodes came to know a payload.
	Learnt []Moment
	last   []Status
}

// Change is a new status of a node.
type Change struct {
	At     time.Duration
	Node   int
	Status Status
}

// Moment is a node at a time.
type Moment struct {
	At   time.Duration
	Node int
}

func newTimeline(n int) *Timeline {
	t := &Timeline{Nodes: n, last: make([]Status, n)}
	for i := range t.last {
		t.last[i] = Down
	}
	return t
}

func (t *Timeline) note(now time.Duration, node int, s Status) {
	if t.last[node] != s {
		t.last[node] = s
		t.Changes = append(t.Changes, Change{now, node, s})
	}
}

// finish moves the times to those of the script.
func (t *Timeline) finish(zero, length time.Duration) {
	t.Length = length
	for i := range t.Changes {
		t.Changes[i].At -= zero
	}
	for i := range t.Learnt {
		t.Learnt[i].At -= zero
	}
}

// status returns the status of a node.
func (l *ledger) status(i int) Status {
	switch {
	case !l.up[i] || l.left[i]:
		return Down
	case l.frozen[i]:
		return Frozen
	case l.rows[i].missing > 0:
		return Mistaken
	case l.rows[i].stale > 0:
		return Behind
	case l.rows[i].suspect > 0:
		return Doubting
	}
	return Right
}
