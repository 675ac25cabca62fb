package rotation

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/seal"
)

func (n *node) isLockedOut() bool { return n.Keyring.LockedOut() != nil }

// The members that were skipped are the majority, so they never count as cut off.
func TestMembersThatAnExpulsionSkippedAreLockedOutAtOnce(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 5)
		time.Sleep(5 * time.Second)
		for i := 1; i < 5; i++ {
			c.stop(i, false)
		}
		time.Sleep(2 * time.Minute)
		c.nodes[0].expel(t, Order{Members: Members{"n4"}, Without: Members{"n1", "n2", "n3"}})
		for i := 1; i < 5; i++ {
			c.start(i)
		}
		for range 60 {
			time.Sleep(time.Second)
			for _, n := range c.nodes {
				if want := n.index > 0; n.isLockedOut() != want {
					t.Fatalf("n%d is locked out: %t", n.index, !want)
				}
			}
		}
		if _, err := c.nodes[0].Readmit(t.Context(), "n1"); err != nil {
			t.Fatal(err)
		}
		c.await("its return", func() bool { return !c.nodes[1].isLockedOut() && c.nodes[0].Stats().Alive == 2 })
	})
}

func TestAnOrdinaryRotationLocksNobodyOut(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		time.Sleep(5 * time.Second)
		c.stop(2, false)
		c.await("the verdict", func() bool { return c.nodes[0].Stats().Alive == 2 })
		done := make(chan struct{})
		go func() {
			defer close(done)
			c.nodes[0].rotate(t)
		}()
		for rotating := true; rotating; time.Sleep(time.Millisecond) {
			if c.nodes[0].isLockedOut() || c.nodes[1].isLockedOut() {
				t.Error("a member is locked out")
			}
			select {
			case <-done:
				rotating = false
			default:
			}
		}
		c.start(2)
		c.await("its return", func() bool {
			if c.nodes[0].isLockedOut() || c.nodes[1].isLockedOut() || c.nodes[2].isLockedOut() {
				t.Fatal("a member is locked out")
			}
			return c.nodes[2].Stats().Alive == 3
		})
	})
}

// A refusal must not count against a member for ever, or its next partition would lock it out.
func TestAnOldRefusalDoesNotLockAMemberOut(t *testing.T) {
	testsize.Medium(t)
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		n, ring := c.nodes[0], c.nodes[0].Ring()
		if err := c.nodes[2].SetRing(seal.RingOf(ring.Cluster(), seal.Key{9})); err != nil {
			t.Fatal(err)
		}
		c.await("a refusal", func() bool { _, lacked := door.Inside.LackedKey(n.Node); return lacked })
		n.Look()
		if n.isLockedOut() {
			t.Error("one node with another key has locked a member out")
		}
		if err := c.nodes[2].SetRing(ring); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * settling)
		c.wall(func(a, b int) bool { return a == 0 || b == 0 })
		c.await("the partition", n.isCutOff)
		n.Look()
		if n.isLockedOut() {
			t.Error("a partition has locked the member out")
		}
	})
}
