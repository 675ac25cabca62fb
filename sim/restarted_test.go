package sim_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
)

// After a long absence the source is a minority until the others return. With several returns, transfers overlap.
// If most nodes restart while writes are still spreading, a node may need another comparison.
func TestARestartedNodeIsCurrentOnceItIsReady(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	for _, test := range []struct {
		nodes, restarts int
		down, within    time.Duration
	}{{2, 1, 20 * time.Second, 0}, {3, 2, 20 * time.Second, 0}, {5, 3, 0, time.Second}} {
		for randomSeed := range uint64(10) {
			lab := sim.New(t, sim.Options{Nodes: test.nodes, Seed: randomSeed, KeepDisk: true})
			must(t, done(lab.Node(0).Facts("").Put(t.Context(), "k", "v")))
			lab.Advance(10 * time.Second)
			for i := range test.restarts {
				lab.Kill(i)
			}
			seed := test.nodes - 1
			for k := range 5 {
				must(t, done(lab.Node(seed).Facts("").Put(t.Context(), fmt.Sprint(k), strings.Repeat("v", 50_000))))
			}
			lab.Advance(test.down)
			for i := range test.restarts {
				lab.Start(i, seed)
				lab.Advance(10 * time.Millisecond)
				seed = 0
			}
			for i := range test.restarts {
				must(t, lab.Node(i).WaitReady(t.Context()))
				lab.AdvanceUntil(test.within, fmt.Sprintf("%+v: n%d is current", test, i), func() bool { return lab.Node(i).Freshness().Age == 0 })
			}
		}
	}
}
