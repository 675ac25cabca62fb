package swim

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/member"
)

// Congestion is what the failure detector needs from congestion control.
// The handles of [congestion.Control] implement and document the methods.
type Congestion interface {
	Measure(now member.Time, id member.NodeID, sent member.Time)
	OnStreamAnswer(now, sent member.Time) (prompt bool)
	LastDatagram() member.Time
	IsOverloaded(now member.Time) bool
	State(now member.Time) congestion.State
	CPUDelay(now member.Time) time.Duration
	Overall() congestion.RoundTrip
	QueueDelay(now member.Time) time.Duration
	Standing(now member.Time) time.Duration
	Timeout(now member.Time, id member.NodeID) (time.Duration, bool)
	Spend(now member.Time, w congestion.Work) bool
	OnScoutAnswer(now, sent member.Time) (passed bool)
	OnTimeout(now member.Time, id member.NodeID, sent member.Time)
	SpendScout(now member.Time) bool
}
