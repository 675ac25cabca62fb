package swarm

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

func TestSchedulesReachTheBoundOnTombstones(t *testing.T) {
	testsize.Large(t)
	pileUp := func(d *drawing, limits Limits) {
		d.life(limits, []func(*fleet) Duration{(*fleet).pileUp}, 1)
		d.s.Buggify = []string{recordsFew}
	}
	const runs = 20
	reached := 0
	for i := range Seed(runs) {
		result, err := Run(drawKind(testseed.Shift[Seed](1)+i, Limits{Nodes: 4}, pileUp), Options{})
		if err != nil {
			t.Fatal(err)
		}
		if result.Violation != nil {
			t.Error(result.Violation)
		}
		reached += min(result.waived, 1)
	}
	t.Logf("cleanup stopped waiting for a lost member in %d of %d runs", reached, runs)
	if reached == 0 {
		t.Error("no run reached the bound")
	}
}
