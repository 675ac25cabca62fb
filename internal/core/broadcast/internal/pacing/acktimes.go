package pacing

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// A peer is slow if a chunk takes SlowTimes as long to it as to the others, and at least SlowMin.
	SlowTimes = 3
	SlowMin   = 400 * time.Millisecond
	// coldTrips is how many round trips a chunk may take on a wide link: three for a new connection, and the rest for TCP's slow start.
	coldTrips = 8
)

// AckTimes averages how long chunks take to be acknowledged, over all peers. A fixed timeout cannot tell a slow peer from
// a slow local uplink, but a comparison with this average can. A late ack counts only up to [AckTimes.Limit], so that a slow
// peer cannot hide by raising the average.
type AckTimes struct {
	last member.Time // of the last ack
	mean time.Duration
}

// OnAck records an ack that came after the elapsed time.
func (a *AckTimes) OnAck(now member.Time, elapsed time.Duration) {
	if a.last == 0 {
		a.mean = elapsed
	}
	a.last, a.mean = now, a.mean+(min(elapsed, a.Limit())-a.mean)/8
}

// Limit returns from which time to its ack a chunk shows that the peer is slow.
func (a *AckTimes) Limit() time.Duration { return max(SlowTimes*a.mean, SlowMin) }

// IsSlow reports whether an ack took much longer than the others, and than the length of its route explains.
func (a *AckTimes) IsSlow(elapsed, roundTrip time.Duration) bool {
	return elapsed >= max(a.Limit(), coldTrips*roundTrip)
}

// Last returns when the last ack came, or 0 if none has come.
func (a *AckTimes) Last() member.Time { return a.last }

// Mean returns the average time to an ack.
func (a *AckTimes) Mean() time.Duration { return a.mean }
