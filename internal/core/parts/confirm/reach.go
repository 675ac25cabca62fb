package confirm

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/swim"
	"github.com/hearsay-gossip/hearsay/member"
)

// Check finds out whether this node may have missed writes that other members have finished. A member finishes a
// write without this node only if it cannot reach it. So the answer is no if all live members acknowledge
// an empty broadcast in time, and this node has not been out of reach just before.
//
// It is kept until Done is set, in this step or a later one.
type Check struct {
	// Quiet ends it at once, with what this node has noticed by itself.
	Quiet bool
	// Then, if set, is called in the step that sets Done. It must not step the machine.
	Then func()

	Done, Doubtful bool
}

// End ends a check.
func (c *Check) End(doubtful bool) {
	c.Done, c.Doubtful = true, doubtful
	if c.Then != nil {
		c.Then()
	}
}

// recoveryTime is how long a node that was out of reach may lack writes without being stale. It then either has them,
// or has had several comparisons with its peers.
const recoveryTime = 10 * time.Second

// reach ends the checks. One broadcast is under way at a time, and serves the checks that began before it.
type reach struct {
	swim     *swim.Machine
	control  Congestion
	coverage *coverage
	probe    func(now member.Time) uint64 // see [Config.Probe]

	queued, asking []*Check
	broadcast      uint64       // of those that are asking
	timeout        effect.Timer // is stopped exactly while none is asking
	recovering     effect.Timer // runs after a sign that this node was out of reach
}

func (r *reach) add(now member.Time, c *Check) {
	doubtful := r.recovering.Running(now) || r.missesSome()
	if doubtful || c.Quiet || r.swim.Live() < 2 {
		c.End(doubtful)
		return
	}
	if r.hasSlowMember(now) { // writes do not wait for it, so a check must not either
		c.End(true)
		return
	}
	r.queued = append(r.queued, c)
	r.ask(now)
}

// missesSome reports whether some live member is a suspect or a laggard, for which nothing waits.
func (r *reach) missesSome() bool {
	for id, state := range r.swim.Others() {
		if state != member.Alive || r.coverage.isLaggard(id) {
			return true
		}
	}
	return false
}

func (r *reach) hasSlowMember(now member.Time) bool {
	for id := range r.swim.Others() {
		if r.control.Pace(now, id) == congestion.Slow {
			return true
		}
	}
	return false
}

// ask sends the broadcast for the queued checks, unless another is under way.
func (r *reach) ask(now member.Time) {
	if len(r.queued) == 0 || len(r.asking) > 0 {
		return
	}
	r.asking, r.queued = r.queued, nil
	r.timeout.Start(now, bound(r.control.Overall().Mean, 0))
	r.broadcast = r.probe(now)
	if r.broadcast == 0 {
		r.end(true)
	}
}

// end ends the checks that are asking.
func (r *reach) end(doubtful bool) {
	for _, c := range r.asking {
		c.End(doubtful)
	}
	r.asking = nil
	r.timeout.Stop()
}

func (r *reach) onReceipt(now member.Time, e *effect.Event) {
	if e.Seq == r.broadcast && (e.Done || e.Confirmed || e.Count >= e.Total) {
		r.end(e.Count < e.Total || r.recovering.Running(now))
	}
}

// onEvent notes the signs that this node was out of reach.
func (r *reach) onEvent(now member.Time, e *effect.Event) {
	if e.Kind == effect.ProbeFailed || e.Kind == effect.SelfRefuted || e.Kind == effect.Paused {
		r.recovering.Start(now, recoveryTime)
	}
}

func (r *reach) deadline() member.Time {
	if len(r.queued) > 0 && len(r.asking) == 0 {
		return 0
	}
	return r.timeout.Deadline()
}

// tick gives up a broadcast that is late, so that the next checks do not wait, or else sends the next one.
func (r *reach) tick(now member.Time) {
	if r.timeout.Due(now) {
		r.recovering.Start(now, recoveryTime)
		r.giveUp()
	}
	r.ask(now)
}

// giveUp ends all checks in doubt.
func (r *reach) giveUp() {
	r.asking, r.queued = append(r.asking, r.queued...), nil
	r.end(true)
}
