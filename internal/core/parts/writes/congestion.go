package writes

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/member"
)

// Congestion is what a [Broadcaster] needs from congestion control.
// The handles of [congestion.Control] implement and document the methods.
type Congestion interface {
	IsOverloaded(now member.Time) bool
	State(now member.Time) congestion.State
	HasDelay() bool
	Unqueued(now member.Time) bool
	Overall() congestion.RoundTrip
	SteadyDelay(now member.Time) time.Duration
}
