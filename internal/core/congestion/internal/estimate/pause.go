package estimate

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Pause tracks the time after this node was not running. Other nodes may have been paused with it, and all have much
// to catch up on. The first responses pass an empty queue, so they do not show that the network has room for that.
//
// The effect of a pause lasts for at least one probe period, and for at most pausedPeriods.
type Pause struct {
	period   time.Duration
	resumed  member.Time
	until    member.Time
	unproven bool // no peer has responded promptly since the node resumed
}

// pausedPeriods is long enough for a queue to make responses late.
const pausedPeriods = 3

// NewPause returns the estimator of a node that has not been paused.
func NewPause(period time.Duration) Pause { return Pause{period: period} }

// OnResume records that the node runs again.
func (p *Pause) OnResume(now member.Time) {
	p.resumed = now
	p.until = now.Add(p.period)
	p.unproven = true
}

// OnDatagram prolongs the effect of a pause. A queue keeps delivering datagrams, so if none comes for a period, there
// is no queue, and UDP may be blocked.
func (p *Pause) OnDatagram(now member.Time) {
	if p.Recent(now) {
		p.until = min(now.Add(p.period), p.resumed.Add(pausedPeriods*p.period))
	}
}

// OnPrompt records a prompt response.
func (p *Pause) OnPrompt() { p.unproven = false }

// Resumed returns when the last pause ended, or 0 if there was none.
func (p *Pause) Resumed() member.Time { return p.resumed }

// Recent reports whether the effect of a pause still lasts.
func (p *Pause) Recent(now member.Time) bool { return now < p.until }

// Unanswered reports whether no peer has responded promptly since a recent pause.
func (p *Pause) Unanswered(now member.Time) bool { return p.unproven && p.Recent(now) }
