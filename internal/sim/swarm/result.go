package swarm

import (
	"cmp"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/sim/check"
	"github.com/hearsay-gossip/hearsay/internal/sim/oracle"
	"github.com/hearsay-gossip/hearsay/sim"
)

// Result is what a run showed.
type Result struct {
	Violation *check.Violation // nil: none
	Slow      bool             // it took longer than Patience, so it has no result
	Cut       bool             // it was told to stop, so it has no result
	Hash      uint64           // of the trace
	Time      time.Duration    // virtual
	NodeTime  time.Duration    // virtual, times the nodes that were up
	Checks    [check.Count]uint64
	Marks     Marks
	Stats     sim.Stats
	Healed    time.Duration // how long the liveness phase needed to agree
	Missed    uint64        // messages that a member reported as missed although their origin went on

	tally  oracle.Tally
	waived int // see cleanup.waived
}

// Unfinished reports whether a run ended before it could show anything.
func (r *Result) Unfinished() bool { return r.Violation == nil && (r.Cut || r.Slow) }

// Found returns what a result found, for the file of its schedule.
func (r *Result) Found() *Found {
	v := r.Violation
	if v == nil {
		return nil
	}
	return &Found{Invariant: v.Invariant.String(), At: Duration(v.Time), Node: v.Node + 1, What: cmp.Or(v.What, "no words")}
}
