package swarm

import (
	"cmp"
	"flag"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/internal/sim/oracle"
)

var (
	overloadRuns = flag.Int("overloads", 0, "schedules that TestOverloads plays (default 2, and 8 with LARGE_TESTS)")
	overloadSeed = flag.Uint64("overload-seed", 1, "random seed from which TestOverloads looks for them")
)

// A seed that fails here also fails in hearsay sim swarm, which shrinks it.
func TestOverloads(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	total := &Total{Faults: make(map[Op]int)}
	runs := cmp.Or(*overloadRuns, testsize.Pick(2, 2, 8))
	for seed := testseed.Shift(Seed(*overloadSeed)); total.Runs < runs; seed++ {
		if !overloaded(seed) {
			continue
		}
		s := Draw(seed, Limits{})
		result := one(s, false, Options{})
		total.add(s, result, false)
		if result.Violation != nil {
			t.Error(result.Violation)
		}
	}
	calmed := total.tally.Rules[oracle.Calms]
	t.Logf("%d runs, with the faults %v; %d calmed down", total.Runs, total.Faults, calmed)
	if 2*calmed < total.Runs {
		t.Errorf("the traffic after an overload was checked in %d of %d runs", calmed, total.Runs)
	}
}
