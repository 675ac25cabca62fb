package rotation

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/seal"
)

// leftOut returns a cluster whose last node is stopped, and has been left out of a key.
func leftOut(t *testing.T) (*cluster, *node) {
	c := newCluster(t, 4)
	time.Sleep(10 * time.Second)
	c.stop(3, true)
	c.nodes[0].rotate(t, "n3")
	return c, c.nodes[3]
}

func TestAReadmittedNodeFetchesItsKeyFromAnyMemberWhenItAppears(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, away := leftOut(t)
		if _, err := c.nodes[2].Readmit(t.Context(), "n3"); !errors.Is(err, errAwaited) {
			t.Fatalf("the node is stopped: %v", err)
		}
		time.Sleep(time.Second)
		c.stop(2, true)
		key := c.nodes[1].rotate(t)
		c.stop(0, false)
		c.start(0)
		c.moved = map[int]int{3: 9}
		c.start(3)
		c.awaitLive(3, c.nodes[0], away)
		wantKey(t, key, away)
	})
}

func TestALaterDecisionEndsTheRightOfAReadmittedNode(t *testing.T) {
	testsize.Large(t)
	for name, end := range map[string]func(*testing.T, *cluster){
		"left out": func(t *testing.T, c *cluster) { c.nodes[1].rotate(t, "n3") },
		"expelled": func(t *testing.T, c *cluster) { c.nodes[1].expel(t, Order{Members: Members{"n3"}}) },
		"too late": func(_ *testing.T, c *cluster) {
			for i := range 3 {
				c.stop(i, false)
			}
			time.Sleep(awaitFor + time.Hour)
			for i := range 3 {
				c.start(i)
			}
			c.awaitLive(3, c.nodes[:3]...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, away := leftOut(t)
				old := away.Ring().Primary()
				if _, err := c.nodes[2].Readmit(t.Context(), "n3"); !errors.Is(err, errAwaited) {
					t.Fatal(err)
				}
				time.Sleep(time.Second)
				end(t, c)
				c.start(3)
				time.Sleep(2 * time.Minute)
				wantKey(t, old, away)
			})
		})
	}
}

func TestAPardonedNodeFetchesItsKeyAndBringsNoWriteIn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		first, outlaw := c.nodes[0], c.nodes[2]
		first.put(t, "before")
		time.Sleep(10 * time.Second)
		first.expel(t, Order{Members: Members{"n2"}})
		time.Sleep(2 * time.Second)
		outlaw.put(t, "after")
		c.stop(2, false)
		if _, err := first.Readmit(t.Context(), "n2"); !errors.Is(err, ErrExpelled) || len(first.Status().Awaited) > 0 {
			t.Fatalf("before the pardon: %v; awaited are %v", err, first.Status().Awaited)
		}
		if _, err := first.Pardon("n2"); err != nil {
			t.Fatal(err)
		}
		if _, err := first.Readmit(t.Context(), "n2"); !errors.Is(err, errAwaited) {
			t.Fatal(err)
		}
		c.start(2)
		c.awaitLive(3, c.nodes...)
		c.await("the data", func() bool { return outlaw.knows("before") })
		time.Sleep(10 * time.Second)
		if first.knows("after") || outlaw.knows("after") {
			t.Error("the write of the expelled node is in")
		}
	})
}

// A key of its own would have no mark, and no member could write a note for it.
func TestANodeThatWaitsForANoteMakesNoKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3)
		first, away := c.nodes[0], c.nodes[1]
		time.Sleep(10 * time.Second)
		c.stop(1, true)
		first.expel(t, Order{Members: Members{"n2"}})
		away.disk = first.Ring()
		c.stop(0, false)
		c.stop(2, false)
		c.start(1)
		time.Sleep(time.Minute)
		_, errInstall := away.Install(t.Context(), seal.KeyID{}, Members{Dead})
		_, errExpel := away.Expel(t.Context(), Order{Members: Members{"n2"}})
		for _, err := range []error{errInstall, errExpel} {
			if _, is := errors.AsType[*Blocked](err); !is || !away.Ring().Equal(first.Ring()) {
				t.Errorf("%v; it has the keys %v", err, away.Ring().KeyIDs())
			}
		}
	})
}

func TestAMemoThatIsSavedAtLastIsNoProblem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 2)
		n := c.nodes[1]
		c.stop(1, true)
		n.memo, n.full = nil, errors.New("disk is full")
		c.start(1)
		time.Sleep(10 * time.Second)
		if n.Status().Problem == "" {
			t.Fatal("a full disk is no problem")
		}
		n.mu.Lock()
		n.full = nil
		n.mu.Unlock()
		time.Sleep(10 * time.Second)
		for _, m := range c.nodes[0].Status().Members {
			if m.Problem != "" {
				t.Errorf("%s: %s", m.Member.Name, m.Problem)
			}
		}
	})
}
