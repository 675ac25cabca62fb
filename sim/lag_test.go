package sim

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// Soon after a cut has healed, writers on both sides learn that all members have their writes,
// because they ask. They do not report a write as replicated before it is.
func TestAfterACutWritersSoonKnowThatAllIsEverywhere(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for seed := range uint64(5) {
		writersKnowAfterACut(t, seed)
	}
}

func writersKnowAfterACut(t *testing.T, seed uint64) {
	t.Helper()
	const nodes = 24
	c := formed(t, nodes, seed)
	left, right := []int{}, []int{}
	for i := range nodes {
		if i%2 == 0 {
			left = append(left, i)
		} else {
			right = append(right, i)
		}
	}
	c.CutBoth(left, right)
	c.Run(time.Minute)
	dots := make(map[int]*core.Write)
	for _, i := range []int{0, 1, 2, 3} {
		dots[i] = &core.Write{Change: facts.Change{Key: string(rune('a' + i)), Value: "v"}}
		c.Step(i, dots[i])
	}
	c.Run(5 * time.Second)
	c.Heal()
	until(t, c, 2*time.Minute, "full views", c.Full)
	agreed := func() bool {
		for i := range nodes {
			if c.Machine(i).SharedRoots() != c.Machine(0).SharedRoots() {
				return false
			}
		}
		return true
	}
	for !agreed() {
		for i, w := range dots {
			if covered, lag := c.Machine(i).Covered(w.Dot), c.Machine(i).Lag(); covered == nodes && lag.Writes == 0 {
				for j := range nodes {
					if !c.Machine(j).SharedHas(w.Dot) {
						t.Fatalf("node %d reports its write as fully replicated, but node %d lacks it", i, j)
					}
				}
			}
		}
		c.Run(10 * time.Millisecond)
	}
	known := func() bool {
		for i, w := range dots {
			if m := c.Machine(i); m.Covered(w.Dot) < nodes || m.Lag().Writes > 0 {
				return false
			}
		}
		return true
	}
	if took := until(t, c, time.Minute, "all writers know", known); took > 5*time.Second {
		t.Errorf("the writers learnt of the replication only %v after all nodes agreed", took)
	}
}

// A member that joins after a write does not count as a replica until it has the write.
func TestANewcomerIsNoCopyBeforeItHasTheWrite(t *testing.T) {
	t.Parallel()
	c := newCluster(t, Options{Nodes: 4, Seed: 1})
	for i := range 3 {
		c.Start(i, 0)
	}
	c.Run(10 * time.Second)
	w := &core.Write{Change: facts.Change{Key: "k", Value: "v"}}
	c.Step(0, w)
	c.Run(time.Second)
	if covered := c.Machine(0).Covered(w.Dot); covered != 3 {
		t.Fatalf("%d of 3 have it", covered)
	}
	c.Start(3, 1)
	for range 500 {
		c.Run(10 * time.Millisecond)
		if c.Machine(0).Covered(w.Dot) == 4 {
			if !c.Machine(3).SharedHas(w.Dot) {
				t.Fatal("the new member counts as a replica but lacks the write")
			}
			return
		}
	}
	t.Error("the new member does not count as a replica after 5 s")
}
