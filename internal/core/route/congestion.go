package route

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/member"
)

// Congestion is what a [Router] needs from congestion control.
// The handles of [congestion.Control] implement and document the methods.
type Congestion interface {
	MeasureRepeated(now member.Time, id member.NodeID, sent member.Time)
	OnStreamAnswer(now, sent member.Time) (prompt bool)
	OnStreamDelay(now member.Time, id member.NodeID, took time.Duration)
	OnStreamFailed(now member.Time)
	OnStreamWait(now member.Time, id member.NodeID, waited time.Duration)
	AnsweredByDatagram(now member.Time) bool
	LastDatagram() member.Time
	OnDetour(now member.Time, id member.NodeID)
	State(now member.Time) congestion.State
	Spend(now member.Time, w congestion.Work) bool
	SpendCopy(now member.Time, size int) bool
}
