package sim_test

import (
	"errors"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/sim"
)

var errStranger = errors.New("n4 is not wanted")

// wary returns a rule by which the given nodes refuse n4, the last of five.
func wary(nodes ...int) func(int, sim.Candidate) error {
	return func(node int, c sim.Candidate) error {
		for _, n := range nodes {
			if n == node && c.Name == "n4" {
				return errStranger
			}
		}
		return nil
	}
}

func lists(n *sim.Node, name string) bool {
	for _, m := range n.Members() {
		if m.Name == name {
			return true
		}
	}
	return false
}

func TestARefusedNodeIsNoMemberAnywhere(t *testing.T) {
	t.Parallel()
	lab := sim.Prepare(t, sim.Options{Nodes: 5, Seed: 1, Admit: wary(0, 1, 2, 3)})
	for i := range 5 {
		lab.Start(i)
	}
	check := func(when string) {
		t.Helper()
		lab.Advance(30 * time.Second)
		for i := range 4 {
			if n := lab.Node(i); lists(n, "n4") || len(n.Members()) != 4 {
				t.Errorf("%s: %s lists %d members", when, n.Name(), len(n.Members()))
			}
		}
	}
	check("at the start")
	lab.Cut(sim.Span(0, 2), sim.Span(2, 5))
	lab.Advance(time.Minute)
	lab.Heal()
	lab.Advance(time.Minute)
	check("after a cut")
	lab.Restart(4)
	lab.Restart(1)
	check("after restarts")
}

func TestMembersMayDisagreeAboutANode(t *testing.T) {
	t.Parallel()
	// In about 2 % of the runs, the members keep comparing their views about ten times a minute.
	if comparisons := testseed.Median(5, func(seed uint64) int { return disagreeAboutANode(t, seed) }); comparisons > 5 {
		t.Errorf("in the median run, the members compared their views %d times within a minute", comparisons)
	}
}

// disagreeAboutANode lets nodes 0 and 1 refuse the last node, while the others have no rule. It returns how often the
// members then compare their views in a minute.
func disagreeAboutANode(t *testing.T, seed uint64) int {
	comparisons := 0
	count := func(_ int, _ time.Duration, e *core.Event) {
		if e.Kind == effect.SyncStarted {
			comparisons++
		}
	}
	lab := sim.Prepare(t, sim.Options{Nodes: 5, Seed: seed, Admit: wary(0, 1), Observe: count})
	got := make(map[string]int)
	lab.OnStart(func(n *sim.Node) {
		n.OnMessage(func(m sim.Message) { got[n.Name()+" "+string(m.Payload)]++ })
	})
	for i := range 5 {
		lab.Start(i)
	}
	lab.Advance(30 * time.Second)
	for i := range 5 {
		if listed := lists(lab.Node(i), "n4"); listed != (i >= 2) {
			t.Errorf("n%d lists n4: %t", i, listed)
		}
	}
	before := lab.Stats()
	comparisons = 0
	lab.Advance(time.Minute)
	after, inAMinute := lab.Stats(), comparisons
	if inAMinute > 30 { // a tenth of the probes
		t.Errorf("the members compared their views %d times within a minute", inAMinute)
	}
	if after.Suspicions != before.Suspicions || after.FalseDeaths != 0 {
		t.Errorf("%d suspicions and %d false deaths among nodes that disagree", after.Suspicions-before.Suspicions, after.FalseDeaths)
	}
	for _, from := range []int{3, 4} {
		if _, err := lab.Node(from).Broadcast(t.Context(), sim.Message{Topic: "t", Payload: []byte(lab.Node(from).Name())}); err != nil {
			t.Fatal(err)
		}
	}
	lab.Advance(20 * time.Second)
	for i := range 4 {
		name := lab.Node(i).Name()
		if i != 3 && got[name+" n3"] != 1 {
			t.Errorf("%s got the message of a member %d times", name, got[name+" n3"])
		}
		want := 0
		if i >= 2 {
			want = 1
		}
		if got[name+" n4"] != want {
			t.Errorf("%s got the message of n4 %d times, want %d", name, got[name+" n4"], want)
		}
	}
	return inAMinute
}
