package main

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
)

// lab returns a simulated cluster with the switches of each node.
func lab(t *testing.T, opts sim.Options) (*sim.Lab, []Switches) {
	l := sim.New(t, opts)
	all := make([]Switches, l.Len())
	for i := range all {
		all[i] = NewSwitches(l.Node(i))
	}
	return l, all
}

// everywhere reports whether all nodes have a feature on, or off.
func everywhere(all []Switches, feature string, on bool) func() bool {
	return func() bool {
		return !slices.ContainsFunc(all, func(s Switches) bool { return s.On(feature) != on })
	}
}

// A change reaches 1,000 nodes that are 50 ms apart in two hops, through a few
// delegates. It also reaches all running nodes if 50 have just crashed and one
// packet in twenty is lost.
func TestAThousandNodesSeeAChange(t *testing.T) {
	testsize.Large(t)
	l, all := lab(t, sim.Options{Nodes: 1000, Seed: 1, Network: sim.Network{Latency: 50 * time.Millisecond}})
	if err := all[700].Turn(t.Context(), "dark-mode", true); err != nil {
		t.Fatal(err)
	}
	took := l.AdvanceUntil(200*time.Millisecond, "dark-mode everywhere", everywhere(all, "dark-mode", true))
	t.Logf("1,000 nodes see the change after %v", took)

	l.SetNetwork(sim.Network{Latency: 50 * time.Millisecond, Loss: 0.05})
	for i := range 50 {
		l.Kill(20 * i)
	}
	if err := all[701].Turn(t.Context(), "dark-mode", false); err != nil {
		t.Fatal(err)
	}
	left := func() (behind int) {
		for _, n := range l.Running() {
			if all[n.Index()].On("dark-mode") {
				behind++
			}
		}
		return behind
	}
	took = l.AdvanceUntil(5*time.Second, "dark-mode off at 99 of 100", func() bool { return left() <= 10 })
	t.Logf("with losses, 99 of 100 nodes see the change after %v", took)
	took += l.AdvanceUntil(time.Minute, "dark-mode off everywhere", func() bool { return left() == 0 })
	t.Logf("all nodes see the change after %v", took)
}

// Both halves of a cut cluster turn one switch. After the cut the later change holds
// everywhere.
func TestTheLaterChangeDecides(t *testing.T) {
	l, all := lab(t, sim.Options{Nodes: 20, Seed: 1})
	left, right := sim.Span(0, 10), sim.Span(10, 20)
	l.Cut(left, right)
	turn := func(node int, on bool) {
		t.Helper()
		if err := all[node].Turn(t.Context(), "sale", on); err != nil {
			t.Fatal(err)
		}
		l.Advance(20 * time.Second)
	}
	turn(3, true)
	turn(15, false)
	if !everywhere(all[:10], "sale", true)() || !everywhere(all[10:], "sale", false)() {
		t.Fatalf("one half of the cluster does not show its own change\n%s", l.Dump())
	}
	l.Heal()
	l.AdvanceUntil(time.Minute, "the sale is over everywhere", everywhere(all, "sale", false))
}

func TestFollowersAreToldOfEachTurn(t *testing.T) {
	l, all := lab(t, sim.Options{Nodes: 5, Seed: 1})
	var told []string
	all[4].Follow(t.Context(), func(feature string, on bool) { told = append(told, feature+" "+word(on)) })
	for _, on := range []bool{true, false} {
		if err := all[0].Turn(t.Context(), "sale", on); err != nil {
			t.Fatal(err)
		}
		l.AdvanceUntil(5*time.Second, "it is everywhere", everywhere(all, "sale", on))
	}
	if want := []string{"sale on", "sale off"}; !slices.Equal(told, want) {
		t.Errorf("told %q, want %q", told, want)
	}
}

// Fifty real nodes.
func TestDemo(t *testing.T) {
	testsize.Slow(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var out strings.Builder
	if err := demo(ctx, &out, 50); err != nil {
		t.Fatalf("%v\n%s", err, out.String())
	}
	for _, line := range []string{"node-1 turned dark-mode on: all see it", "node-50 turned dark-mode off: all see it"} {
		if !strings.Contains(out.String(), line) {
			t.Errorf("the demo does not print %q:\n%s", line, out.String())
		}
	}
	t.Log(out.String())
}
