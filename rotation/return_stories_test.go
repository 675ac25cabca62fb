package rotation

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// Members are stopped while one is expelled. They then start and stop in any order, reach the cluster or only the
// expelled node and each other, and get the key by themselves, from an operator, or in a file. The expelled node
// writes all the time. It never gets a key, and nothing that it writes gets in.
func TestNothingThatAnExpelledNodeWritesAfterwardsGetsIn(t *testing.T) {
	testsize.Medium(t)
	for seed := range schedules() {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { playReturns(t, rand.New(rand.NewPCG(testseed.Shift(seed), 7))) })
		})
	}
}

func playReturns(t *testing.T, drawn *rand.Rand) {
	inside, away := 1+drawn.IntN(3), 1+drawn.IntN(3)
	c := newCluster(t, inside+away+1)
	first, outlaw, old := c.nodes[0], c.nodes[inside+away], c.nodes[0].Ring()
	first.put(t, "before")
	time.Sleep(time.Second)
	running, cut := make([]bool, len(c.nodes)), make([]bool, len(c.nodes))
	for i := inside; i < inside+away; i++ {
		c.stop(i, true)
	}
	first.expel(t, Order{Members: Members{outlaw.Self().Name}})
	var story []string
	setWalls := func() {
		cut := slices.Clone(cut)
		c.wall(func(a, b int) bool { return a < inside && cut[b] || b < inside && cut[a] })
	}
	for step := range 16 {
		outlaw.put(t, fmt.Sprint("after", step))
		i := inside + drawn.IntN(away)
		n, what := c.nodes[i], drawn.IntN(6)
		story = append(story, fmt.Sprintf("n%d:%d", i, what))
		switch {
		case !running[i]:
			if what == 0 { // a key by hand, and the facts stay
				n.write(first.Ring())
			}
			running[i], cut[i] = true, drawn.IntN(3) > 0
			setWalls()
			c.start(i)
		case what < 2:
			running[i] = false
			c.stop(i, what == 0)
		case what == 2:
			cut[i] = false
			setWalls()
		case what == 3:
			_, _ = first.Readmit(t.Context(), n.Self().Name) // it may be out of reach
		case what == 4:
			n.offerFile(first.Ring())
		}
		pause, begun := time.Duration(drawn.IntN(4000))*time.Millisecond, time.Now()
		c.await("a pause", func() bool { return time.Since(begun) >= pause })
	}
	c.wall(nil)
	for i := inside; i < inside+away; i++ {
		if !running[i] {
			c.start(i)
		}
	}
	c.awaitLive(inside+away, first)
	c.await(fmt.Sprint("all back after ", story), func() bool {
		return !slices.ContainsFunc(c.nodes[:inside+away], func(n *node) bool { return !n.Ring().Equal(first.Ring()) || !n.knows("before") })
	})
	time.Sleep(10 * time.Second)
	for _, n := range c.nodes[:inside+away] {
		for f := range n.Facts("").All() {
			if strings.HasPrefix(f.Key, "after") {
				t.Fatalf("n%d has %s after %v", n.index, f.Key, story)
			}
		}
	}
	wantKey(t, old.Primary(), outlaw)
}

// Two members meet the expelled node and get the key by hand. For a long time they then reach only each other, and a new
// node that has the key and has met nobody.
func TestSilenceReleasesNoNodeThatHasAKeyFromAfterAnExpulsion(t *testing.T) {
	testsize.Large(t)
	for _, rotations := range []int{0, 2} {
		synctest.Test(t, func(t *testing.T) {
			c := newCluster(t, 4)
			first, away, outlaw := c.nodes[0], c.nodes[1:3], c.nodes[3]
			first.put(t, "before")
			time.Sleep(10 * time.Second)
			c.stop(1, false)
			c.stop(2, false)
			first.expel(t, Order{Members: Members{"n3"}, Without: Members{"n1", "n2"}})
			for range rotations {
				c.awaitLive(1, first)
				first.rotate(t, "n1", "n2")
			}
			c.wall(func(a, b int) bool { return a == 0 || b == 0 })
			outlaw.put(t, "after")
			for _, n := range away {
				c.start(n.index)
				c.await("the write", func() bool { return n.knows("after") })
			}
			for _, n := range away {
				c.stop(n.index, false)
				n.write(first.Ring())
				c.start(n.index)
				novice := newMachine(first.Ring(), nil)
				n.hearNote(novice.noteFor(n.Self().ID, first.Ring().Primary(), true))
			}
			time.Sleep(10 * holdMax)
			c.wall(nil)
			c.awaitLive(3, c.nodes[:3]...)
			c.await("the data", func() bool { return away[0].knows("before") && away[1].knows("before") })
			time.Sleep(10 * time.Second)
			if first.knows("after") || away[0].knows("after") {
				t.Errorf("after %d rotations, the write of the expelled node is in", rotations)
			}
		})
	}
}
