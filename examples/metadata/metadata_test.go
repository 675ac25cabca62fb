package main

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
)

func gossip(n *sim.Node) *Gossip { return &Gossip{node: n} }

func publish(t *testing.T, g *Gossip, state, text string) {
	t.Helper()
	if err := g.Publish(t.Context(), state, text); err != nil {
		t.Fatal(err)
	}
}

// A hundred nodes migrate one after another, and each of them knows when the last
// has done it.
func TestAllKnowWhenTheSchemaIsAgreed(t *testing.T) {
	testsize.Large(t)
	lab := sim.New(t, sim.Options{Nodes: 100, Seed: 1})
	all := make([]*Gossip, lab.Len())
	for i := range all {
		all[i] = gossip(lab.Node(i))
		publish(t, all[i], schema, "1")
	}
	agree := func(want int) func() bool {
		return func() bool {
			for _, g := range all {
				if newest, agreed := g.Schema(); newest != want || !agreed {
					return false
				}
			}
			return true
		}
	}
	lab.AdvanceUntil(10*time.Second, "schema 1 everywhere", agree(1))
	for _, g := range all {
		if agree(2)() {
			t.Fatal("schema 2 is agreed before all have it")
		}
		publish(t, g, schema, "2")
	}
	lab.AdvanceUntil(10*time.Second, "schema 2 everywhere", agree(2))
}

// After a node has started again, only its new metadata counts.
func TestAGenerationVoidsTheOneBefore(t *testing.T) {
	lab := sim.New(t, sim.Options{Nodes: 5, Seed: 1})
	watcher, old := gossip(lab.Node(0)), gossip(lab.Node(4))
	publish(t, old, load, "17")
	publish(t, old, status, "leaving")
	sees := func(want string) func() bool {
		return func() bool {
			e := watcher.Endpoints()[4]
			return fmt.Sprintf("%v %d %s %s", e.Up, e.Version(), e.States[status].Text, e.States[load].Text) == want
		}
	}
	lab.AdvanceUntil(5*time.Second, "both states", sees("true 2 leaving 17"))
	lab.Kill(4)
	lab.AdvanceUntil(time.Minute, "the node is down, its states hidden", sees("false 0  "))
	before := watcher.Endpoints()[4].Generation
	publish(t, gossip(lab.Start(4)), status, "normal")
	lab.AdvanceUntil(time.Minute, "the new state alone", sees("true 1 normal "))
	if after := watcher.Endpoints()[4].Generation; after <= before {
		t.Errorf("generation %d after %d", after, before)
	}
}

// The same example runs on real nodes.
func TestDemo(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var out strings.Builder
	if err := demo(ctx, &out); err != nil {
		t.Fatalf("%v\n%s", err, out.String())
	}
	if !strings.Contains(out.String(), "  db-3  true  2           5        normal  3000  1       300,350\n") {
		t.Errorf("the row of db-3 is wrong or missing:\n%s", out.String())
	}
}
