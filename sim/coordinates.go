package sim

import (
	"time"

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

// RTT returns the estimated round trip time of two members; false if one of them
// has hardly measured anything yet, or this node has not heard of it directly.
func (n *Node) RTT(a, b member.NodeID) (time.Duration, bool) { return n.machine.RTT(a, b) }

// Coordinates returns the coordinates of the live members that have sent one to this node.
func (n *Node) Coordinates() map[member.NodeID]Coordinate { return n.lens().Coordinates() }
