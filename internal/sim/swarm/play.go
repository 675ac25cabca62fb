package swarm

import (
	"strconv"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/sim/check"
	"github.com/hearsay-gossip/hearsay/internal/sim/oracle"
	"github.com/hearsay-gossip/hearsay/sim"
)

// Options say how to run a schedule. They do not change its result.
type Options struct {
	// Watch, if set, gets all that happens; see [Tale].
	Watch sim.Watcher
	// Patience is how long a run may take, in real time, before it is given up as slow; 0: any
	// time.
	Patience time.Duration
	// Stop, if set, is asked several times in each virtual second whether to end
	// the run.
	Stop func() bool
	// Clock returns the real time. It must be set if Patience is.
	Clock func() time.Time
}

// play is what all parts of a run share: the schedule, the cluster that plays it, and its time.
type play struct {
	s       *Schedule
	c       *sim.Cluster
	checker *check.Checker
	oracle  *oracle.Oracle
	opts    Options

	begun  time.Time // by Options.Clock, if there is a bound
	values int       // written so far
	over   bool      // the safety phase has ended
	cut    bool      // Options.Stop said so
	slow   bool      // it took longer than Options.Patience
}

// after calls f when d has passed, unless the safety phase is over by then.
func (p *play) after(d time.Duration, f func()) {
	p.c.After(d, func() {
		if !p.over {
			f()
		}
	})
}

// newValue returns a value that no node has written yet, of some size or as long as its number needs.
func (p *play) newValue(size int) string {
	p.values++
	value := strconv.Itoa(p.values) + "."
	return value + strings.Repeat("v", max(size-len(value), 0))
}

// piece is the virtual time between two checks for violations.
const piece = 250 * time.Millisecond

// pass lets time pass, and reports whether the run goes on.
func (p *play) pass(d time.Duration) bool {
	for end := p.c.Now() + d; p.c.Now() < end; {
		p.c.Run(min(piece, end-p.c.Now()))
		if p.checker.Violation() != nil || p.givenUp() {
			return false
		}
	}
	return true
}

// await lets time pass until a condition holds.
func (p *play) await(limit time.Duration, condition func() bool) bool {
	for end := p.c.Now() + limit; !condition(); {
		if p.c.Now() >= end || !p.pass(piece) {
			return false
		}
	}
	return true
}

// awake reports whether a node runs, and is not frozen.
func (p *play) awake(slot int) bool { return p.c.Machine(slot) != nil && !p.c.Paused(slot) }

// clockOf returns the time on which the protocol of a node runs.
func (p *play) clockOf(slot int) core.Time { return core.Time(p.c.Clock(slot)) }

// givenUp notes and reports whether the run must end without a result.
func (p *play) givenUp() bool {
	p.cut = p.opts.Stop != nil && p.opts.Stop()
	p.slow = p.opts.Patience > 0 && p.opts.Clock().Sub(p.begun) > p.opts.Patience
	return p.cut || p.slow
}

// goesOn reports whether no rule is broken and the run was not given up.
func (p *play) goesOn() bool { return p.checker.Violation() == nil && !p.cut && !p.slow }
