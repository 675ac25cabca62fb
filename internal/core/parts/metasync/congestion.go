package metasync

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/member"
)

// Congestion is what a [Syncer] needs from congestion control.
// The handles of [congestion.Control] implement and document the methods.
type Congestion interface {
	Rest(now member.Time) time.Duration
	State(now member.Time) congestion.State
	Spend(now member.Time, w congestion.Work) bool
}
