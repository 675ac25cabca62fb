package sim_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/sim"
)

// Two halves of a cluster lose each other for a minute. What one half learns
// meanwhile, the other learns when the network heals.
func Example() {
	ctx := context.Background()
	lab := sim.New(nil, sim.Options{Nodes: 10, Seed: 1}) // in a test: sim.New(t, ...)

	lab.Node(9).OnEvent(func(e sim.Event) {
		if e.Kind == sim.MetaSet {
			fmt.Printf("n9 hears: %s of %s is %s\n", e.Key, e.Member.Name, e.Value)
		}
	})

	lab.Cut(sim.Span(0, 5), sim.Span(5, 10))
	if err := lab.Node(0).Meta().Set(ctx, "colour", []byte("red")); err != nil {
		panic(err)
	}
	lab.Advance(time.Minute)
	fmt.Println("apart:", lab.Node(0).MetaOf(lab.Node(9).ID()) == nil)

	lab.Heal()
	lab.AdvanceUntil(30*time.Second, "everybody knows everything again", lab.Converged)
	lab.RequireMeta(0, "colour", []byte("red"))

	lab.Kill(3)
	lab.Advance(15 * time.Second)
	lab.RequireState(3, member.Dead)
	// Output:
	// apart: true
	// n9 hears: colour of n0 is red
}

// The application takes a hearsay.AnyNode, so the same function also runs on a real node. OnStart runs it again
// after a restart.
func ExampleLab_OnStart() {
	ctx := context.Background()
	app := func(node hearsay.AnyNode) {
		node.Handle(ctx, "deploy", func(_ context.Context, m hearsay.Message) {
			if m.Missed == 0 && m.Lagged == 0 {
				fmt.Printf("%s deploys %s\n", node.Self().Name, m.Payload)
			}
		})
	}
	lab := sim.New(nil, sim.Options{Nodes: 2, Seed: 1}) // in a test: sim.New(t, ...)
	lab.OnStart(func(n *sim.Node) { app(n) })

	lab.Restart(1)
	lab.Advance(10 * time.Second)
	if err := lab.Node(0).Publish(ctx, hearsay.Message{Topic: "deploy", Payload: []byte("v2")}); err != nil {
		log.Fatal(err)
	}
	lab.Advance(time.Second)
	// Output:
	// n0 deploys v2
	// n1 deploys v2
}
