package swim

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
)

// health is the local health of this node (Lifeguard section IV-A): how likely it is that
// failed probes are its own fault. While it is poor, periods and timeouts are longer.
type health struct {
	cfg   *Config
	score int // 0 is healthy, Timing.HealthMax is the worst
}

// adjust changes the score, within its bounds.
func (h *health) adjust(by int) {
	score := min(max(h.score+by, 0), h.cfg.Timing.HealthMax)
	if score == h.score {
		return
	}
	h.score = score
	h.cfg.Out.Report(effect.Event{Kind: effect.HealthChanged, Count: score})
}

// stretch makes a time longer while local health is poor (Lifeguard section IV-A).
func (h *health) stretch(d time.Duration) time.Duration { return d * time.Duration(h.score+1) }

// period returns the time from one probe to the next.
func (h *health) period() time.Duration { return h.stretch(h.cfg.Timing.ProbePeriod) }
