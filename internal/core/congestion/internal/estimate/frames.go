package estimate

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// Frames tells whose link is to blame when a frame takes seconds. If the peer's link is the slow one, the responses
// of other peers pass no queue. Only responses since the beginning of the slow transfer count.
type Frames struct {
	period   time.Duration
	slow     effect.Timer // a frame is making slow progress
	unqueued member.Time  // when a response last passed no queue; 0 if none has during this transfer
}

const (
	// ProgressLasts outlasts the pause between two reports of a frame's progress, even if several streams share a slow link.
	ProgressLasts = 3 * time.Second
	// roomPeriods is for how long one response shows that the link has room. Most pings go to the peers that are slow.
	roomPeriods = 10
)

// NewFrames returns an estimator that has seen no slow frame.
func NewFrames(period time.Duration) Frames { return Frames{period: period} }

// OnProgress records that a frame is making slow progress.
func (f *Frames) OnProgress(now member.Time) {
	if !f.slow.Running(now) {
		f.unqueued = 0
	}
	f.slow.Start(now, ProgressLasts)
}

// OnUnqueued records a response that has passed no queue.
func (f *Frames) OnUnqueued(now member.Time) { f.unqueued = now }

// LinkFull reports whether a frame is slow because of this node's own link.
func (f *Frames) LinkFull(now member.Time) bool {
	hasRoom := f.unqueued != 0 && now.Sub(f.unqueued) < roomPeriods*f.period
	return f.slow.Running(now) && !hasRoom
}
