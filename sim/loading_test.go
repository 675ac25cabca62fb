package sim_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/sim"
)

// A node that starts without facts is loading exactly until its readers see those of its cluster.
func TestANewNodeIsLoadingUntilItHasTheFacts(t *testing.T) {
	for _, facts := range []int{0, 1, 3000} { // none, one packet, many frames
		lab := sim.New(t, sim.Options{Nodes: 3, Seed: 1})
		for i := range facts {
			must(t, done(lab.Node(0).Facts("").Put(t.Context(), strconv.Itoa(i), strings.Repeat("v", 100))))
		}
		lab.Advance(time.Minute)
		n, loaded := lab.Restart(2, 0), false
		for seen := -1; seen < facts && lab.Now() < 2*time.Minute; lab.Advance(time.Millisecond / 10) {
			if lag := n.Lag(); len(lag.Members) > 0 {
				loaded = loaded || lag.Loading
				if seen = len(slices.Collect(n.Facts("").All())); lag.Loading != (seen < facts) {
					t.Fatalf("readers see %d of %d facts, and Loading is %v", seen, facts, lag.Loading)
				}
			}
		}
		if loaded != (facts > 0) || n.Lag().Loading {
			t.Errorf("%d facts: the node was loading: %v, and still is: %v", facts, loaded, n.Lag().Loading)
		}
	}
}
