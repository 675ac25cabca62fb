package sim

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// Coordinate is a member's position in the space of round-trip times; see [view.Coordinate].
type Coordinate = view.Coordinate

// RTT returns the estimated round trip time of two members; false if one of them
// has hardly measured anything yet, or this node has not heard of it directly.
func (n *Node) RTT(a, b member.NodeID) (time.Duration, bool) { return n.machine.RTT(a, b) }

// Coordinates returns the coordinates of the live members that have sent one to this node.
func (n *Node) Coordinates() map[member.NodeID]Coordinate { return n.lens().Coordinates() }
