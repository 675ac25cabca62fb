// Package publishers decides when a call of Broadcast may publish its message. Each driver keeps one [Queue] for a node, so
// simulated calls wait as real ones do.
package publishers

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/member"
)

// Node is the machine that sends the messages.
type Node interface {
	// Room returns the room for a message of some size. A larger one never has more.
	Room(now member.Time, size int) congestion.Room
}

// Call is a call of Broadcast.
type Call struct {
	Size    int           // of the payload
	Timeout time.Duration // after which the caller gives up; 0: it has no deadline
	// Publish steps the machine with the message. It is called at most once, and never after the timeout.
	Publish func()
	// Canceled reports whether the caller has stopped waiting. It may be nil.
	Canceled func() bool

	since member.Time
}

// urgentAt returns from when the call takes any room that the node has, so that a short congestion does not make it fail.
func (c *Call) urgentAt() member.Time {
	if c.Timeout == 0 {
		return member.Never
	}
	return c.since.Add(c.Timeout / 2)
}

func (c *Call) over(now member.Time) bool {
	expired := c.Timeout != 0 && now.Sub(c.since) >= c.Timeout
	return expired || (c.Canceled != nil && c.Canceled())
}

// Queue has the calls that wait for a congested network. The newest goes first: if more is offered than the network
// carries, the oldest would always have waited until its caller has nearly given up, and no message would be in time.
// The zero value is an empty queue. Not for concurrent use.
type Queue struct {
	waiting    []*Call     // the oldest first
	bytes      int         // of their payloads
	urgent     member.Time // no call is urgent before
	smallest   int         // no call has fewer bytes
	oldestWent bool        // in the last turn
}

const (
	// patience is after how long the oldest call gets every other turn, so that none waits for ever.
	patience = 5 * time.Second
	// As many calls may wait as messages may be in flight.
	callsMax = 1024
	bytesMax = 8 << 20
)

// Add publishes a call at once, or keeps it. It reports false if too much waits already.
func (q *Queue) Add(now member.Time, n Node, c *Call) bool {
	q.Admit(now, n) // or a stream of new calls would take all room
	if n.Room(now, c.Size) == congestion.ForAll {
		c.Publish()
		return true
	}
	if q.full() {
		q.sweep(now)
	}
	if q.full() {
		return false
	}
	c.since = now
	q.waiting = append(q.waiting, c)
	q.count(c)
	return true
}

func (q *Queue) count(c *Call) {
	q.bytes += c.Size
	q.urgent = min(q.urgent, c.urgentAt())
	q.smallest = min(q.smallest, c.Size)
}

// Len returns how many calls wait.
func (q *Queue) Len() int { return len(q.waiting) }

func (q *Queue) full() bool { return len(q.waiting) >= callsMax || q.bytes >= bytesMax }

// sweep drops the calls whose callers have given up.
func (q *Queue) sweep(now member.Time) {
	q.waiting = slices.DeleteFunc(q.waiting, func(c *Call) bool { return c.over(now) })
	q.bytes, q.urgent, q.smallest = 0, member.Never, bytesMax
	for _, c := range q.waiting {
		q.count(c)
	}
}

// Deadline returns when to call Admit. It may change with each step of the machine.
func (q *Queue) Deadline(now member.Time, n Node) member.Time {
	if len(q.waiting) == 0 {
		return member.Never
	}
	switch n.Room(now, q.smallest) {
	case congestion.ForAll:
		return now
	case congestion.ForUrgent:
		return q.nextUrgent(now, n)
	default:
		return member.Never
	}
}

// nextUrgent returns a time before which no call is urgent that has room. A large one may have none while small ones do.
func (q *Queue) nextUrgent(now member.Time, n Node) member.Time {
	if now < q.urgent {
		return q.urgent
	}
	next := member.Never
	for _, c := range q.waiting {
		if at := c.urgentAt(); at < next && (now < at || n.Room(now, c.Size) != congestion.ForNone) {
			next = at
		}
	}
	return next
}

// Admit publishes the calls whose turn it is.
func (q *Queue) Admit(now member.Time, n Node) {
	if now < q.Deadline(now, n) {
		return
	}
	q.sweep(now)
	for {
		i := q.newestDue(now, n)
		if i < 0 {
			break
		}
		q.oldestWent = !q.oldestWent && now.Sub(q.waiting[0].since) >= patience && n.Room(now, q.waiting[0].Size) != congestion.ForNone
		if q.oldestWent {
			i = 0
		}
		q.publish(i)
	}
	q.sweep(now)
}

// newestDue returns the index of the newest call for which the node has room; -1 if there is none.
func (q *Queue) newestDue(now member.Time, n Node) int {
	most := n.Room(now, q.smallest)
	if most == congestion.ForNone {
		return -1
	}
	for i, c := range slices.Backward(q.waiting) {
		needs := congestion.ForAll
		if now >= c.urgentAt() {
			needs = congestion.ForUrgent
		}
		if most <= needs && n.Room(now, c.Size) <= needs {
			return i
		}
	}
	return -1
}

// Release ends the wait of all calls, as when the node leaves.
func (q *Queue) Release(now member.Time) {
	q.sweep(now)
	for len(q.waiting) > 0 {
		q.publish(0)
	}
}

func (q *Queue) publish(i int) {
	c := q.waiting[i]
	q.waiting = slices.Delete(q.waiting, i, i+1)
	q.bytes -= c.Size
	c.Publish()
}
