package estimate

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// Surge detects a delay that has grown by a whole probe period. Few routes differ by that much, so the delay is
// probably that of a queue. An idle node has no delivery rate, so a surge is its only evidence of overload.
//
// A delay counts once. The next surge needs a prompt response in between, or growth by another period.
type Surge struct {
	period   time.Duration
	peak     time.Duration // the delay of the last surge; 0 after a prompt response
	recent   effect.Timer
	lastSent member.Time // when this node last sent a piece
}

// surgeReport is for how long a surge is reported. An agent lists the problem after 20 s.
const surgeReport = 30 * time.Second

// NewSurge returns an estimator that has seen no surge.
func NewSurge(period time.Duration) Surge { return Surge{period: period} }

// OnSent records that the node is not idle.
func (s *Surge) OnSent(now member.Time) { s.lastSent = now }

// OnLate records how long a response has waited in a standing queue, and reports whether that is a new surge.
func (s *Surge) OnLate(now member.Time, delay time.Duration, exact bool) (surged bool) {
	if !exact { // the delay may include the timeouts of three retransmissions
		delay /= 4
	}
	if delay < s.peak+s.period {
		return false
	}
	s.peak = delay
	s.recent.Start(now, surgeReport)
	return true
}

// OnPrompt records a prompt response.
func (s *Surge) OnPrompt() { s.peak = 0 }

// Delay returns the delay of the present surge.
func (s *Surge) Delay() time.Duration { return s.peak }

// ShowsOverload reports whether a new surge is evidence of overload. A node that was sending when the surge began
// goes by its delivery rate instead, unless the delay outlasts its timeouts.
func (s *Surge) ShowsOverload(now member.Time) bool {
	return s.Idle(now.Add(-s.peak)) || s.peak >= 2*s.period
}

// Idle reports whether the node has sent no piece since two periods before a time.
func (s *Surge) Idle(at member.Time) bool { return at.Sub(s.lastSent) > 2*s.period }

// Recent reports whether there was a surge that should still be reported.
func (s *Surge) Recent(now member.Time) bool { return s.recent.Running(now) }
