package pacing

import "time"

// Handouts limits the chunks that an origin has assigned to helpers, and that are not acknowledged yet. Connections share
// the uplink evenly, so if all chunks were sent at once, all would arrive at the end, and only then could the helpers begin.
//
// Each chunk gets a consecutive number, its turn. Settling a turn also settles all earlier turns, so a silent helper
// never blocks the window.
type Handouts struct {
	given   uint32 // chunks so far
	settled uint32 // the highest turn that was acknowledged or is overdue, so that no silent helper holds up others
	total   uint64 // as given, but it never wraps around
	extra   int    // what the window has beyond handoutsMin
}

const (
	// handoutsMin and handoutsMax bound the window of chunks under way.
	handoutsMin, handoutsMax = 16, 512
	// handoutQueue is how long a chunk may wait for the uplink before the window shrinks.
	handoutQueue = 100 * time.Millisecond
)

// InFlight returns the number of turns that are not settled.
func (h *Handouts) InFlight() int { return int(h.given - h.settled) }

// HasRoom reports whether the window allows another chunk.
func (h *Handouts) HasRoom() bool { return h.InFlight() < handoutsMin+h.extra }

// FillsMinimum reports whether the chunks in flight would fill the smallest window.
func (h *Handouts) FillsMinimum() bool { return h.given-h.settled >= handoutsMin }

// NextTurn returns the turn of the next chunk.
func (h *Handouts) NextTurn() uint32 { return h.given + 1 }

// Share records how many chunks one helper has been assigned, in relation to the other helpers.
type Share struct {
	until uint64 // up to which Handouts.total the helper has had its share
}

// Assign counts a chunk for one of some helpers. The helper may take a third more than an equal share before it is ahead.
func (h *Handouts) Assign(to *Share, helpers int) {
	h.given++
	h.total++
	to.until = max(to.until, h.total) + uint64(helpers)*3/4
}

// IsAhead reports whether one of some helpers has exceeded its share by more than a chunk.
func (h *Handouts) IsAhead(s Share, helpers int) bool { return s.until > h.total+uint64(helpers) }

// Settle records that a chunk was acknowledged, or became overdue, after the elapsed time. Opening a connection takes three
// round trips, and the ack one more. The window grows only while more chunks are waiting.
func (h *Handouts) Settle(turn uint32, elapsed, roundTrip time.Duration, moreWaiting bool) {
	if int32(turn-h.settled) > 0 {
		h.settled = turn
	}
	switch {
	case elapsed > handoutQueue+4*roundTrip:
		h.extra = max(h.extra-1, 0)
	case moreWaiting:
		h.extra = min(h.extra+1, handoutsMax-handoutsMin)
	}
}
