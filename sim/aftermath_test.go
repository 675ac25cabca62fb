package sim_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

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
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 2, Seed: 2})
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
	for second := range 30 {
		write(20 + second)
	}
	lacks := func(n *sim.Node) bool {
		_, has := n.Facts("").Get(fmt.Sprint(1-n.Index(), "/", 40))
		return !has
	}
	if slices.ContainsFunc(lab.Running(), lacks) {
		t.Error("30 s after the overload, writes of 10 s ago are missing")
	}
}
