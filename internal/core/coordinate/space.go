// Package coordinate estimates the round-trip time between any two members, most of which
// never measure it. Each member has a position in a space, and moves it so that distances
// to others match the times that its probes take: Vivaldi (Dabek et al., SIGCOMM 2004) with
// the heights of that paper, the median filter and the gravity of Ledlie et al. (NSDI
// 2007), and the adjustment of Lee et al. (ToN 2010).
//
// The papers compute in floating point. Here all numbers are integers of 1/64 µs: a
// simulation must replay on any processor, and on some a compiler may fuse a product and a
// sum into one rounding.
//
// Estimates order peers by distance, and give the timeout of the first probe of a member.
// Beyond that they play no part in failure detection, since they do not tell whether a member
// can be reached.
package coordinate

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/index"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// Each sample corrects 1/tuning of an error (Vivaldi's c_c and c_e). With a larger share,
	// positions would follow a change of the network sooner, but also its jitter.
	tuning = 4
	// heightMin is the least height, 10 µs. A height of 0 could never grow again, since heights
	// change by a share of themselves.
	heightMin = 10 * micro
	// errorMax is the error of a member that has measured nothing, and the largest possible
	// one.
	errorMax = wire.CoordinateErrorMax * errorUnit
	// adjustments is the number of samples over which the adjustment is averaged.
	adjustments = 20
	// gravity keeps the whole cluster from drifting away from the origin. With each sample a
	// member at distance d is pulled back by d²/gravity: 44 µs at a distance of 1 s, and next to
	// nothing below 20 ms.
	gravity = 150 * 150 * 1_000_000 * micro
	// medianOf is how many round trips of one peer are compared, so that one late packet
	// does not move a member.
	medianOf = 3
	// rttMax is the longest round trip that counts.
	rttMax = wire.CoordinateMax * time.Microsecond
)

// Space holds the position of this node and those that others have sent. Not for concurrent
// use.
type Space struct {
	id    member.NodeID
	self  position
	off   [adjustments]int64 // what the last samples had beyond distance and heights
	next  int                // in off
	peers index.Table[peer]
}

// peer is what is known of another member. Each node has one for every other, so its size matters.
type peer struct {
	at   compact
	rtts [medianOf - 1]uint32 // the last round trips in microseconds, the latest first; 0: none
}

// New returns the space of a node that has measured nothing: its position is the origin.
func New(id member.NodeID) *Space {
	s := &Space{id: id}
	s.restart()
	return s
}

func (s *Space) restart() {
	s.self = position{height: heightMin, wrong: errorMax}
	s.off = [adjustments]int64{}
}

// Place notes where a member says that it stands.
func (s *Space) Place(id member.NodeID, at *wire.Coordinate) {
	s.peers.Add(id).at = compacted(at)
}

// Forget drops a member.
func (s *Space) Forget(id member.NodeID) { s.peers.Remove(id) }

// Of returns the position of a member; false if it is not known.
func (s *Space) Of(id member.NodeID) (wire.Coordinate, bool) {
	if id == s.id {
		return s.self.coordinate(), true
	}
	p := s.peers.Find(id)
	if p == nil {
		return wire.Coordinate{}, false
	}
	return p.at.coordinate(), true
}

// RTT returns the estimated round trip time from this node to a member; see
// [Space.Between].
func (s *Space) RTT(id member.NodeID) (time.Duration, bool) { return s.Between(s.id, id) }

// Between returns the estimated round trip time of two members; false if the place
// of one is not known, or it has hardly measured anything.
func (s *Space) Between(a, b member.NodeID) (time.Duration, bool) {
	p, knownA := s.Of(a)
	q, knownB := s.Of(b)
	if !knownA || !knownB || p.Error >= guess || q.Error >= guess {
		return 0, false
	}
	if a == b {
		return 0, true
	}
	return Estimate(&p, &q), true
}

// guess is the error at which an estimate becomes useless: 100 %.
const guess = 1024

// Observe moves this node by a round-trip time that it has measured to a member whose
// position it knows. The time must be that of a first ping: an answer to a repeated one may
// belong to the ping before.
func (s *Space) Observe(id member.NodeID, rtt time.Duration) {
	p := s.peers.Find(id)
	if p == nil || rtt < 0 || rtt > rttMax {
		return
	}
	median := int64(p.median(uint32(max(rtt.Microseconds(), 1)))) * micro // clocks may be coarse
	at := p.at.coordinate()
	other := positionOf(&at)
	s.move(&other, median)
	s.adjust(&other, median)
	s.fall()
	if !s.self.within() {
		s.restart()
	}
}

// median keeps a round trip, and returns the median of it and the last ones, the lower one of two.
func (p *peer) median(latest uint32) uint32 {
	sorted := [medianOf]uint32{latest, p.rtts[0], p.rtts[1]}
	p.rtts = [medianOf - 1]uint32{latest, p.rtts[0]}
	slices.Sort(sorted[:])
	none := 0
	for sorted[none] == 0 {
		none++
	}
	return sorted[none+(medianOf-none-1)/2]
}

// move is the step of Vivaldi (section 2.4, with the heights of 2.6): a spring
// between both members, the softer the surer this one is of its place.
func (s *Space) move(other *position, rtt int64) {
	me := &s.self
	way, length := me.from(other)
	estimated := estimate(me, other, length)
	sum := max(me.wrong+other.wrong, 1)
	force := divide((rtt-estimated)*me.wrong, tuning*sum)
	off := min(abs(rtt-estimated)*whole/rtt, errorMax)
	me.wrong += divide((off-me.wrong)*me.wrong, tuning*sum)
	if length > 0 {
		me.height = max(heightMin, me.height+divide((me.height+other.height)*force, length))
	} else {
		way, length = direction(s.id)
	}
	for i := range way {
		me.axes[i] += divide(way[i]*force, max(length, 1))
	}
}

// adjust sets the adjustment to half of the mean error of the last samples. The adjustments of
// the peers correct the other half.
func (s *Space) adjust(other *position, rtt int64) {
	_, length := s.self.from(other)
	s.off[s.next] = rtt - length - s.self.height - other.height
	s.next = (s.next + 1) % adjustments
	sum := int64(0)
	for _, off := range s.off {
		sum += off
	}
	s.self.adjustment = divide(sum, 2*adjustments)
}

// fall moves the node towards the origin, by gravity.
func (s *Space) fall() {
	_, length := s.self.from(&position{})
	if length == 0 {
		return
	}
	pull := divide(length*length, gravity)
	for i, a := range s.self.axes {
		s.self.axes[i] -= divide(a*pull, length)
	}
}

func abs(v int64) int64 { return max(v, -v) }
