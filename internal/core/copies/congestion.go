package copies

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/member"
)

// Congestion is what this package needs from congestion control.
// The handles of [congestion.Control] implement and document the methods.
type Congestion interface {
	Overall() congestion.RoundTrip
	Pace(now member.Time, id member.NodeID) congestion.Pace
	Shortest(id member.NodeID) time.Duration
	Timeout(now member.Time, id member.NodeID) (time.Duration, bool)
	Spend(now member.Time, w congestion.Work) bool
}
