package stores

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/sim/check"
)

const (
	// patience is how long stores may take to agree after the last fault.
	patience = 60 * time.Second
	// idle is for how long the stores must then send nothing. They may first take up to lullsMax
	// times as long, to forget deletions, and values that expire last by the slowest clock.
	idle     = 70 * time.Second
	lullsMax = 6 + int(2*time.Duration(skewMax)/idle)
)

// end ends all faults, and checks that the stores agree, and then that they send nothing more.
func (r *run) end() {
	r.calm = true
	r.cuts = nil
	for _, n := range r.nodes {
		n.start()
		if n.skew > time.Duration(skewMax) {
			n.setClock(0)
		}
	}
	r.tell("*** all faults end")
	all := make([]int, len(r.nodes))
	for i := range all {
		all[i] = i
	}
	for waited := time.Duration(0); !r.agreed(all); waited += time.Second {
		if waited > patience {
			r.report(check.S1, 0, "the stores still differ after %v without faults", patience)
		}
		if !r.pass(time.Second) {
			return
		}
	}
	r.report(check.S1, 0, "")
	r.hold(all)
	if !r.pass(time.Duration(r.plan.Delay) + probeEvery) { // late packets may still cause answers
		return
	}
	for before, lulls := -1, 0; r.sent != before; lulls++ {
		if lulls > lullsMax {
			r.report(check.S12, 0, "%d bytes beside the probes were sent in %v, long after all agreed", r.sent-before, idle)
		}
		before = r.sent
		if !r.pass(idle) {
			return
		}
	}
	r.report(check.S12, 0, "")
	r.checker.Clean(all)
}

// hold checks that the stores, which agree, have the right values.
func (r *run) hold(all []int) {
	r.checker.Kept(all)
	for _, n := range r.nodes {
		for _, name := range composite {
			r.show(n, name)
		}
	}
}

// agreed reports whether all stores know and show the same.
func (r *run) agreed(all []int) bool {
	first, _ := r.nodes[0].Roots()
	for _, n := range r.nodes {
		if roots, _ := n.Roots(); roots != first {
			return false
		}
	}
	return r.checker.Agree(all)
}
