package sim_test

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/sim"
)

// A node that was away for longer than members are remembered has overwritten a key meanwhile. Its write
// is the later one, and holds the key.
func TestTheReturnOfAForgottenNodeTakesNothingAway(t *testing.T) {
	t.Parallel()
	timing := core.LAN()
	timing.DeadRetention = 10 * time.Minute
	l := sim.New(t, sim.Options{Nodes: 5, Seed: 3, Timing: timing})
	put := func(node int, key, value string) {
		if _, err := l.Node(node).Facts("").Put(t.Context(), key, value); err != nil {
			t.Fatal(err)
		}
	}
	put(0, "mine", "1")
	put(0, "other", "1")
	put(4, "b", "1")
	l.Advance(5 * time.Second)
	l.Cut([]int{0, 1, 2, 3}, []int{4})
	l.Advance(time.Minute)
	if _, err := l.Node(0).Facts("").Delete(t.Context(), "other"); err != nil { // leaves a tombstone to collect
		t.Fatal(err)
	}
	put(4, "mine", "2")
	l.Advance(30 * time.Minute)
	l.Heal()
	l.Advance(10 * time.Minute)
	for i, n := range l.Running() {
		if f, ok := n.Facts("").Get("mine"); !ok || f.Value != "2" {
			t.Errorf("node %d holds %q, want the last value", i, f.Value)
		}
	}
}
