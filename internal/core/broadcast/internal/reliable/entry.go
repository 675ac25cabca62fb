package reliable

import "github.com/hearsay-gossip/hearsay/member"

// State says how far an entry has come. It only moves forward, from Queued through Sent and Entrusted to Closed.
type State uint8

// An entry can be closed in any state.
const (
	Closed    State = iota // acknowledged or given up, or the place was never used
	Queued                 // waits for room in the window
	Sent                   // waits for its ack
	Entrusted              // acknowledged by a delegate, whose report is still to come
)

// Entry is one numbered item in a [Queue]. The item belongs to the caller, and only the queue changes the rest.
type Entry[T any] struct {
	Item T

	state State
	again bool // listed in Queue.again
	fresh bool // counted in Queue.fresh
	tries uint8
	bytes int32
	first member.Time
	sent  member.Time
	due   member.Time // when the ack or report is overdue; Never while queued
}

// State returns how far the entry has come.
func (e *Entry[T]) State() State { return e.state }

// Tries returns the number of transmissions, including those that were skipped.
func (e *Entry[T]) Tries() int { return int(e.tries) }

// Bytes returns the size of the entry on the wire while it is in flight, and otherwise 0.
func (e *Entry[T]) Bytes() int { return int(e.bytes) }

// FirstSent returns the time of the first transmission.
func (e *Entry[T]) FirstSent() member.Time { return e.first }

// LastSent returns the time of the latest transmission.
func (e *Entry[T]) LastSent() member.Time { return e.sent }

// Fresh reports whether the entry takes up the congestion window.
func (e *Entry[T]) Fresh() bool { return e.fresh }

// AwaitsAck reports whether the entry is in flight, and no retransmission is scheduled.
func (e *Entry[T]) AwaitsAck() bool { return e.state == Sent && !e.again }

// ackDue returns when an entry was last sent, if that copy may still be acknowledged; otherwise 0.
func (e *Entry[T]) ackDue() member.Time {
	if e.bytes > 0 || e.tries > 1 {
		return e.sent
	}
	return 0
}
