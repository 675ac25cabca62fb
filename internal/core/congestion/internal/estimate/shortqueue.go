package estimate

import "time"

// ShortQueue measures a queue that is too short to make responses late, but long enough to exceed the timeouts of a
// LAN. A node causes such a queue when it sends to all its peers at once over a slow link. Each retransmission would
// wait in the same queue, and lengthen it.
//
// A response's wait is its round trip less the shortest round trip of its peer, and counts up to [Slack]. A single
// response without a wait shows that no short queue stands. The zero value has seen no wait.
type ShortQueue struct {
	last    time.Duration // the wait of the last response
	usual   time.Duration // the moving average of the waits
	lasting time.Duration // the same over some dozens of responses
	least   time.Duration // about the shortest of some dozens; jitter leaves it small
}

// Add records the wait of a response. A stall may be the peer's own fault, so it does not enter the averages.
func (q *ShortQueue) Add(wait time.Duration, stall, exact bool) {
	q.last = min(max(wait, 0), Slack)
	if !stall {
		q.usual += (q.last - q.usual) / 8
		q.lasting += (q.last - q.lasting) / 32
	}
	if exact { // responses to copies are sampled only if they are slow, so they would hide the jitter
		q.least += (q.last - q.least) / 32
	}
	q.least = min(q.least, q.last)
}

// LastWaited reports whether the last response has passed a queue.
func (q *ShortQueue) LastWaited() bool { return q.last >= QueueSign }

// MostWait reports whether the average response passes a queue.
func (q *ShortQueue) MostWait() bool { return q.usual >= QueueSign }

// AllWait reports whether even the quickest responses pass a queue.
func (q *ShortQueue) AllWait() bool { return q.least >= QueueSign }

// Steady reports whether all responses wait about equally long, as they do behind a full queue.
func (q *ShortQueue) Steady() bool { return 3*q.least >= 2*max(q.usual, q.lasting) }

// IsJitter reports whether the waits are more likely the jitter of a route than a full queue: they vary widely, and
// the route itself takes at least a quarter of the mean round trip.
//
// Slowing down would not show the difference, because other senders take the freed capacity. The guess is wrong in
// two known cases. A route that grows by a steady 10 to 100 ms and loses 40 % each way looks saturated, until its
// round trip is learned. The saturation of a link that buffers only one or two packets can go unnoticed.
func (q *ShortQueue) IsJitter(mean time.Duration) bool { return !q.Steady() && 4*q.usual < 3*mean }

// Longest returns how long the queue gets when several nodes send at once, or 0 if responses usually do not wait.
func (q *ShortQueue) Longest() time.Duration {
	if q.usual < WaitMin {
		return 0
	}
	return 8 * q.usual
}

// Margin returns how much a timeout must allow for the queue that the last response has passed.
func (q *ShortQueue) Margin() time.Duration { return 2 * q.last }
