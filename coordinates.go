package hearsay

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/node/driver"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// Coordinate is the position of a member in a space in which the distance between two members is
// their estimated round-trip time (Vivaldi). The distance is |a−b| over the axes, plus both
// heights, plus both adjustments if the sum stays positive.
//
//	type Coordinate struct {
//		Axes               [8]time.Duration
//		Height, Adjustment time.Duration
//		// Error is the relative error that the member expects: 0.1 means that estimates are wrong by
//		// 10 %.
//		Error float64
//	}
//
//	// RTT returns the estimated round-trip time between two members at these coordinates.
//	func (c *Coordinate) RTT(to *Coordinate) time.Duration
type Coordinate = view.Coordinate

// RTT returns the estimated round-trip time between two members, which may never have measured
// it. It returns false if one of them has hardly measured anything yet, or has sent this node no
// coordinate.
//
// Use it to prefer members that are near. It does not say whether a member can be reached, and
// differences of a few milliseconds mean nothing.
func (n *Node) RTT(a, b member.NodeID) (rtt time.Duration, known bool) {
	n.driver.Read(func(l *driver.Loop) { rtt, known = l.Machine.RTT(a, b) })
	return rtt, known
}

// Coordinates returns the coordinates of the live members that have sent one. To order many
// members by distance, compare these by [Coordinate.RTT], which does not ask the node each time.
func (n *Node) Coordinates() (all map[member.NodeID]Coordinate) {
	n.driver.Read(func(l *driver.Loop) { all = l.Lens.Coordinates() })
	return all
}
