package confirm

import (
	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/member"
)

// Congestion is what a [Tracker] needs from congestion control.
// The handles of [congestion.Control] implement and document the methods.
type Congestion interface {
	MayBeUnread(now, due member.Time) (again member.Time, unread bool)
	Overall() congestion.RoundTrip
	Unqueued(now member.Time) bool
	Pace(now member.Time, id member.NodeID) congestion.Pace
	Timeouts(id member.NodeID) int
	Spend(now member.Time, w congestion.Work) bool
}
