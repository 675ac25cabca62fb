package swarm

import (
	"flag"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/internal/sim/oracle"
)

var starts = flag.Int("starts", 12, "how many schedules of first starts to play")

func TestFirstStartsKeepTheGuarantees(t *testing.T) {
	testsize.Slow(t)
	testsize.Medium(t)
	checked := 0
	for seed := range Seed(*starts) {
		result, err := Run(drawKind(testseed.Shift(seed), Limits{}, (*drawing).firstStarts), Options{})
		if err != nil {
			t.Fatal(err)
		}
		if result.Violation != nil {
			t.Fatalf("seed %d: %v", seed, result.Violation)
		}
		checked += result.tally.Rules[oracle.Founding]
	}
	if checked == 0 {
		t.Error("no founding was checked")
	}
}
