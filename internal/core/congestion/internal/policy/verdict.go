package policy

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/estimate"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// Verdict is the conclusion that this node's own cluster causes the delay. While it holds, the delay steers the
// congestion window. Throttling removes the deficit that proved the overload, so the verdict has to outlast its
// evidence: it holds for as long as the window holds messages back, unless a drain acquits the node.
//
// Only a deficit begins a verdict. A surge is fresh evidence of overload, but leaves no verdict. Peers are notified
// only of a deficit that this node has measured itself, so that notices cannot circulate.
type Verdict struct {
	period    time.Duration
	holds     effect.Timer
	fresh     effect.Timer // there has just been evidence of overload
	notify    effect.Timer // this node has just measured a deficit itself
	held      effect.Timer // the window has just held a message back
	deficit   member.Time  // when the last deficit was found
	fallbacks uint64
}

// notifyPeriods is for how long peers are notified of a deficit.
const notifyPeriods = 2

// NewVerdict returns a verdict that does not hold.
func NewVerdict(period time.Duration) Verdict { return Verdict{period: period} }

// OnDeficit begins or renews the verdict. New evidence cannot come before a round trip has passed.
func (v *Verdict) OnDeficit(now member.Time, trip time.Duration) {
	if !v.Holds(now) {
		v.fallbacks++
	}
	v.fresh.Start(now, estimate.FreshPeriods*v.period+trip)
	v.holds.Start(now, estimate.UnansweredPeriods*v.period+trip)
	v.deficit = now
}

// OnMeasured records that this node has measured a deficit on the network itself.
func (v *Verdict) OnMeasured(now member.Time) { v.notify.Start(now, notifyPeriods*v.period) }

// OnSurge records a surge that is evidence of overload.
func (v *Verdict) OnSurge(now member.Time, delay time.Duration) {
	v.fresh.Start(now, estimate.FreshPeriods*v.period+delay)
	v.fallbacks++
}

// OnHeldBack prolongs a verdict, because the window makes a message wait.
func (v *Verdict) OnHeldBack(now member.Time, trip time.Duration) {
	if v.Holds(now) {
		v.holds.Start(now, estimate.UnansweredPeriods*v.period)
		v.held.Start(now, DrainEvery+trip)
	}
}

// Acquit ends the verdict.
func (v *Verdict) Acquit() { v.holds.Stop() }

// Reset forgets the verdict and its evidence, but keeps the count of fallbacks.
func (v *Verdict) Reset() { *v = Verdict{period: v.period, fallbacks: v.fallbacks} }

// Holds reports whether the verdict holds.
func (v *Verdict) Holds(now member.Time) bool { return v.holds.Running(now) }

// Throttles reports whether the verdict holds, and the node would send more if its window allowed that.
func (v *Verdict) Throttles(now member.Time) bool { return v.Holds(now) && v.held.Running(now) }

// HasFreshEvidence reports whether there has just been a deficit or a surge.
func (v *Verdict) HasFreshEvidence(now member.Time) bool { return v.fresh.Running(now) }

// IsStale reports whether the evidence is so old that a drain may acquit the node although other members kept sending.
func (v *Verdict) IsStale(now member.Time) bool {
	return now.Sub(v.fresh.End()) > noisyDrains*DrainEvery
}

// Notifies reports whether peers should be notified of a deficit.
func (v *Verdict) Notifies(now member.Time) bool { return v.notify.Running(now) }

// LastDeficit returns when the last deficit was found.
func (v *Verdict) LastDeficit() member.Time { return v.deficit }

// Fallbacks returns how many verdicts and surges there have been.
func (v *Verdict) Fallbacks() uint64 { return v.fallbacks }
