package swim

import (
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// timeoutOf returns how long a ping to a member waits for an answer: its usual round trip with a
// margin, between half of ProbeTimeout and timeoutMax. If the member was not measured yet, its
// round trip is an estimate, and the margin is larger. If there is no estimate either, the
// timeout is ProbeTimeout. Poor local health lengthens the timeout, like the probe period
// (Lifeguard section IV-A).
func (pr *prober) timeoutOf(now member.Time, e *entry) time.Duration {
	t := &pr.cfg.Timing
	timeout := t.ProbeTimeout
	if measured, known := pr.cfg.Congestion.Timeout(now, e.ID()); pr.cfg.off(RuleRoundTrip) {
		// as configured
	} else if known {
		timeout = measured
	} else if pr.cfg.RTT != nil {
		if estimate, ok := pr.cfg.RTT(e.ID()); ok {
			timeout = 2*estimate + t.ProbeTimeout/2
		}
	}
	timeout = min(max(timeout, t.ProbeTimeout/2), pr.timeoutMax())
	return max(pr.health.stretch(timeout)-pr.cfg.Congestion.Standing(now), timeout) // probes wait for a queue anyway
}

// timeoutMax returns the longest timeout of a ping in good local health. It leaves helpers half of
// the period.
func (pr *prober) timeoutMax() time.Duration { return pr.cfg.Timing.ProbePeriod / 4 }
