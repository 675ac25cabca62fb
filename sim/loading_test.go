package sim_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
)

// withFacts returns a lab of nodes 20 ms apart that all hold a number of facts below "old".
func withFacts(t *testing.T, nodes, facts int) *sim.Lab {
	t.Helper()
	lab := sim.New(t, sim.Options{Nodes: nodes, Seed: 1, Network: sim.Network{Latency: 20 * time.Millisecond, Jitter: 5 * time.Millisecond}})
	for i := range facts { // the first writer has one fact, so that a large answer begins with a small range
		must(t, done(lab.Node(min(i, 1)).Facts("old").Put(t.Context(), strconv.Itoa(i), strings.Repeat("v", 100))))
	}
	lab.Advance(time.Minute)
	return lab
}

// rejoin restarts the last node, and returns it when its seed has answered the join. Loading begins with that
// response, so no datagram may bring members or facts earlier.
func rejoin(lab *sim.Lab, onStart func(*sim.Node)) *sim.Node {
	last := lab.Len() - 1
	lab.SetLinkFault(sim.Span(0, last), []int{last}, sim.LinkFault{NoUDP: true})
	n := lab.Restart(last, 0)
	onStart(n)
	lab.AdvanceUntil(time.Second, "the join", func() bool { return len(n.Members()) == lab.Len() })
	lab.Heal()
	return n
}

// A node that starts without facts is loading from its join until its readers see those of its seed.
func TestANewNodeIsLoadingUntilItHasTheFacts(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	const quiet, writing = 0, 250 * time.Millisecond
	for _, tt := range []struct {
		name         string
		facts        int
		others, self bool          // whether another node, or the new one, writes meanwhile
		longer       time.Duration // how long it may be loading after it has the facts
	}{
		{"no facts", 0, false, false, quiet},
		{"one packet", 2, false, false, quiet},
		{"many frames", 3000, false, false, quiet},
		{"one packet, others write", 2, true, false, writing},
		{"many frames, others write", 3000, true, false, writing},
		{"one packet, it has written", 2, false, true, writing},
		{"many frames, it has written", 3000, false, true, quiet},
	} {
		t.Run(tt.name, func(t *testing.T) {
			lab := withFacts(t, 4, tt.facts)
			var write func()
			write = func() {
				must(t, done(lab.Node(2).Facts("new").Put(t.Context(), "time", lab.Now().String())))
				lab.After(5*time.Millisecond, write)
			}
			if tt.others {
				write()
			}
			n := rejoin(lab, func(n *sim.Node) {
				if tt.self {
					must(t, done(n.Facts("new").Put(t.Context(), "own", "v")))
				}
			})
			lab.AdvanceUntil(500*time.Millisecond, "the facts", func() bool {
				seen := len(slices.Collect(n.Facts("old").All()))
				if seen < tt.facts && !n.Lag().Loading {
					t.Fatalf("readers see %d of %d facts, and the node is not loading", seen, tt.facts)
				}
				return seen == tt.facts
			})
			if lab.Advance(tt.longer); n.Lag().Loading {
				t.Errorf("%v after it has all facts, the node is still loading", tt.longer)
			}
		})
	}
}

func TestLoadingEndsIfTheSeedDies(t *testing.T) {
	t.Parallel()
	lab := withFacts(t, 2, 2)
	n := rejoin(lab, func(*sim.Node) {})
	lab.AdvanceUntil(time.Second, "loading", func() bool { return n.Lag().Loading })
	lab.Kill(0)
	if lab.Advance(10 * time.Second); n.Lag().Loading || n.Lag().Facts != 0 {
		t.Errorf("10 s after its seed has died, the node has the lag %+v", n.Lag())
	}
}
