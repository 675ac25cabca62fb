package sim_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
)

// Each half needs evidence from the other one, whose members all count as late. Under steady writes their hashes never agree.
func TestHalvesBecomeCurrentAfterAPartitionOverALongRoute(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 4, Seed: 1})
	east, west := sim.Span(0, 2), sim.Span(2, 4)
	lab.Advance(20 * time.Second)
	lab.Cut(east, west)
	lab.Advance(15 * time.Second)
	lab.Heal()
	lab.SetPath(east, west, sim.Path{Delay: 1100 * time.Millisecond})
	lab.SetPath(west, east, sim.Path{Delay: 1100 * time.Millisecond})
	for i := range 200 {
		if _, err := lab.Node(i%4).Facts("").Put(t.Context(), fmt.Sprint(i), "x"); err != nil {
			t.Fatal(err)
		}
		lab.Advance(150 * time.Millisecond)
	}
	for _, n := range lab.Running() {
		if f := n.Freshness(); f.Age > 0 {
			t.Errorf("30 s after the partition, the data of %s is %v old (%s)", n.Name(), f.Age, f.Cause)
		}
	}
}

// The silence of the streams must not pass for the rest of their backlog.
func TestWritesTakeUDPWhenTCPIsDroppedRightAfterAnOverload(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const runs = 12
	slow := 0
	for seed := range uint64(runs) {
		if catchUpWithoutTCP(t, seed) > 24 {
			slow++
		}
	}
	if slow > 3 { // about 3 % of all runs are slow, and nearly half if the backlog outlasts the streams
		t.Errorf("in %d of %d runs, the nodes need more than 24 s to catch up", slow, runs)
	}
}

// catchUpWithoutTCP ends an overload and drops TCP at the same moment. It returns the seconds from which on both nodes
// always have the writes of 10 s before. That must happen within 45 s.
func catchUpWithoutTCP(t *testing.T, seed uint64) int {
	lab := sim.New(t, sim.Options{Nodes: 2, Seed: seed})
	lab.SetNetwork(sim.Network{Latency: 3 * time.Millisecond})
	lab.Advance(20 * time.Second)
	all := sim.Span(0, lab.Len())
	write := func(second int) {
		for _, n := range lab.Running() {
			if _, err := n.Facts("").Put(t.Context(), fmt.Sprint(n.Index(), "/", second), strings.Repeat("x", 20_000)); err != nil {
				t.Fatal(err)
			}
		}
		lab.Advance(time.Second)
	}
	for _, i := range all {
		lab.SetLink(i, sim.Link{Bandwidth: 40_000, Queue: 500 * time.Millisecond})
	}
	for second := range 20 {
		for range 8 {
			_ = lab.Node(1).Publish(t.Context(), sim.Message{Topic: "f", Payload: make([]byte, 10_000)}) // a flood may be refused
		}
		write(second)
	}
	for _, i := range all {
		lab.SetLink(i, sim.Link{Bandwidth: 1e8})
	}
	lab.SetLinkFault(all, all, sim.LinkFault{TCP: sim.TCPDropped})
	caughtUp := 0
	for passed := 1; passed <= 60; passed++ {
		write(19 + passed)
		lacks := func(n *sim.Node) bool {
			_, has := n.Facts("").Get(fmt.Sprint(1-n.Index(), "/", 10+passed))
			return !has
		}
		if passed < 10 || slices.ContainsFunc(lab.Running(), lacks) {
			caughtUp = passed + 1
		}
	}
	if caughtUp > 45 {
		t.Fatalf("a node is behind after %d s", caughtUp-1)
	}
	return caughtUp
}
