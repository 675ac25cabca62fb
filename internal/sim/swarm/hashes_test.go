package swarm

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/internal/sim/check"
)

var rewrite = flag.Bool("rewrite", false, "write the hashes of this build to ../../../sim/testdata/swarm-hashes.txt")

// A change that is meant to keep the behavior leaves the file as it is.
func TestEachKindOfScheduleKeepsItsTraceHash(t *testing.T) {
	testsize.Slow(t)
	const file = "../../../sim/testdata/swarm-hashes.txt"
	var got strings.Builder
	var messages, writes uint64
	for _, kind := range []struct {
		name string
		draw func(*drawing, Limits)
	}{
		{"fleet", (*drawing).fleet},
		{"mayhem", (*drawing).mayhem},
		{"storage", (*drawing).storage},
		{"starts", (*drawing).firstStarts},
		{"overload", (*drawing).overloads},
	} {
		for seed := Seed(1); seed <= 2; seed++ {
			r, err := Run(drawKind(seed, Limits{Nodes: 6, Horizon: time.Minute}, kind.draw), Options{})
			if err != nil || r.Violation != nil {
				t.Fatalf("%s %v: %v, %+v", kind.name, seed, err, r)
			}
			fmt.Fprintf(&got, "%s %v %016x\n", kind.name, seed, r.Hash)
			messages, writes = messages+r.Checks[check.B1], writes+r.Checks[check.S10]
		}
	}
	if messages == 0 || writes == 0 {
		t.Errorf("the schedules make %d checks of messages, and %d of shared facts", messages, writes)
	}
	if *rewrite {
		if err := os.WriteFile(file, []byte(got.String()), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(file); err != nil || string(want) != got.String() {
		t.Errorf("hashes are\n%swant (%v)\n%s", &got, err, want)
	}
}
