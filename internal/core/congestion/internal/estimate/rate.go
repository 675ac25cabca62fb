package estimate

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// rate compares the delivery rate with the sending rate, as BBR samples them. It counts the pieces that are sent in short
// intervals. The first ack for a piece of a later interval completes a sample. So a steady delay does not show, however long.
type rate struct {
	open    []interval    // the oldest first
	sampled member.Time   // when the last sample was complete
	trip    time.Duration // of the last exact ack that completed one
	exact   bool          // the last one was
	acked   int           // pieces since then
}

type interval struct {
	began member.Time
	sent  int
}

// RateSample says what has become of some pieces.
type RateSample struct {
	sent      int
	delivered int           // in as much time as it took to send them
	growth    time.Duration // of the round trip meanwhile
}

// intervalMin is the shortest interval. A queue that fills stretches its acks over many times as long.
const intervalMin = 10 * time.Millisecond

// sampleMin is the shortest time over which acks are counted, since they come in bunches.
const sampleMin = 100 * time.Millisecond

// densePieces is how many acks a sample of a dense flow has at least.
const densePieces = 2

// intervalsMax bounds the open intervals. Behind a longer delay the last one grows.
const intervalsMax = 256

func (r *rate) onSent(now member.Time) {
	n := len(r.open)
	if n == 0 || (n < intervalsMax && now.Sub(r.open[n-1].began) >= intervalMin) {
		r.open = append(r.open, interval{began: now})
	}
	r.open[len(r.open)-1].sent++
}

// onAcked counts acknowledged pieces, and returns the sample that they complete, if any.
func (r *rate) onAcked(now member.Time, pieces int, sent member.Time, exact bool) (s RateSample, ok bool) {
	for now.Sub(r.sampled) >= sampleMin && len(r.open) > 1 && r.open[1].began <= sent {
		s.sent += r.open[0].sent
		r.open = slices.Delete(r.open, 0, 1)
	}
	if s.sent == 0 {
		r.acked += pieces
		return s, false
	}
	took := min(now.Sub(r.sampled), time.Hour)
	// In a dense flow, the acks for later pieces would have overtaken that for a second copy.
	exact = exact || (r.acked >= densePieces && len(r.open) > 1 && r.open[1].began.Sub(sent) < 2*sampleMin)
	if exact {
		s.growth = now.Sub(sent) - r.trip
	}
	sending := took
	if r.exact {
		sending = min(max(took-s.growth, 0), 2*took)
	}
	s.delivered = int((time.Duration(r.acked)*sending + took/2) / took)
	*r = rate{open: r.open, sampled: now, trip: r.trip + s.growth, exact: exact, acked: pieces}
	return s, true
}
