package simulated

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/frontend/observer"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/sim"
)

func TestANodeSaysThatItHasNoDiskOnlyWhenAMemberHasOne(t *testing.T) {
	var (
		lab     *sim.Lab
		answers [5]int
	)
	lab = sim.Prepare(t, sim.Options{Nodes: len(answers), Seed: 1, Observe: func(node int, _ time.Duration, e *core.Event) {
		if observer.Announces(e, wire.NoDisk) && e.ID == lab.Node(node).ID() {
			answers[node]++
		}
	}})
	expect := func(want [5]int) {
		t.Helper()
		lab.Advance(10 * time.Second)
		if answers != want {
			t.Fatalf("the nodes have answered %v times, want %v", answers, want)
		}
	}
	giveDisk := func(node int) {
		t.Helper()
		if err := lab.Node(node).Meta().Set(t.Context(), wire.DiskKey, []byte(wire.HasDisk)); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 4 {
		lab.Start(i)
	}
	expect([5]int{})
	giveDisk(0)
	giveDisk(1)
	expect([5]int{0, 0, 1, 1, 0})
	lab.Start(4)
	expect([5]int{0, 0, 1, 1, 1})
}
