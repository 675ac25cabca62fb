package evidence

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/member"
)

// Congestion is what a [Collector] needs from congestion control.
// The handles of [congestion.Control] implement and document the methods.
type Congestion interface {
	Measure(now member.Time, id member.NodeID, sent member.Time)
	MeasureRepeated(now member.Time, id member.NodeID, sent member.Time)
	Rest(now member.Time) time.Duration
	State(now member.Time) congestion.State
	Spend(now member.Time, w congestion.Work) bool
}
