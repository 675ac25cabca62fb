package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
)

// clockReports collects reports of wrong clocks: the reporter, the subject and the offset.
type clockReports struct {
	cluster *Cluster
	all     []string
}

func (r *clockReports) observe(node int, _ time.Duration, e *core.Event) {
	if e.Kind == effect.ClockChecked {
		of, _ := r.cluster.Index(e.ID)
		r.all = append(r.all, fmt.Sprintf("%d of %d: %v", node, of, e.Elapsed.Round(time.Second)))
	}
}

func skewed(t *testing.T, nodes int, wrong map[int]time.Duration) (*Cluster, *clockReports) {
	t.Helper()
	r := new(clockReports)
	r.cluster = newCluster(t, Options{Nodes: nodes, Seed: 1, Observe: r.observe})
	for i := range nodes {
		if d, is := wrong[i]; is {
			r.cluster.Skew(i, d)
		}
	}
	r.cluster.StartAll(0)
	r.cluster.Run(20 * time.Second)
	slices.Sort(r.all)
	return r.cluster, r
}

// dated returns how far the timestamp of a node's next write is ahead of the true time.
func dated(c *Cluster, node int, key string) time.Duration {
	in := &core.Write{Change: facts.Change{Key: key, Value: "v"}}
	c.Step(node, in)
	millis := c.Machine(node).Shared(key).Time().Millis()
	return time.Duration(millis-wall(c.now).UnixMilli()) * time.Millisecond
}

// All nodes detect one wrong clock among several. Its node timestamps writes by the clocks of the
// others, also while it is cut off. When the clock is corrected, the node uses it again.
func TestOneWrongClockIsFound(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for _, off := range []time.Duration{day, -day, 1830 * time.Second, 3 * time.Second} {
		c, reports := skewed(t, 4, map[int]time.Duration{2: off})
		var want []string
		for i := range 4 {
			want = append(want, fmt.Sprintf("%d of 2: %v", i, off))
		}
		if !slices.Equal(reports.all, want) {
			t.Errorf("off by %v: reported %q, want %q", off, reports.all, want)
		}
		c.CutBoth([]int{2}, []int{0, 1, 3})
		c.Run(time.Minute)
		for i := range 4 {
			if d := dated(c, i, fmt.Sprint("k", i)); d.Abs() > time.Second {
				t.Errorf("off by %v: node %d dates a write %v ahead", off, i, d)
			}
		}
		reports.all = nil
		c.Skew(2, 0)
		if ahead := c.Machine(2).ClockAhead(); ahead != 0 || !slices.Equal(reports.all, []string{"2 of 2: 0s"}) {
			t.Errorf("off by %v: the corrected clock is %v ahead; reported %q", off, ahead, reports.all)
		}
	}
}

// Two nodes cannot tell whose clock is right: each reports the other, and both use the mean.
func TestTwoNodesWithDifferentClocksUseTheMean(t *testing.T) {
	t.Parallel()
	c, reports := skewed(t, 2, map[int]time.Duration{1: time.Hour})
	if want := []string{"0 of 1: 1h0m0s", "1 of 0: -1h0m0s"}; !slices.Equal(reports.all, want) {
		t.Errorf("reported %q, want %q", reports.all, want)
	}
	for i := range 2 {
		if d := dated(c, i, fmt.Sprint("k", i)); (d - time.Hour/2).Abs() > time.Second {
			t.Errorf("node %d dates a write %v ahead, want 30m", i, d)
		}
		if ahead := c.Machine(i).ClockAhead(); ahead != 0 {
			t.Errorf("node %d says that its clock is %v ahead", i, ahead)
		}
	}
}

// A value with a TTL lasts equally long at both of two members, whatever their clocks show and
// whichever of them wrote it.
func TestValuesExpireTogetherAtTwoMembers(t *testing.T) {
	t.Parallel()
	for _, off := range []time.Duration{10 * time.Second, time.Minute, -1830 * time.Second} {
		c, _ := skewed(t, 2, map[int]time.Duration{1: off})
		for writer := range 2 {
			key := fmt.Sprint("from ", writer)
			c.Step(writer, &core.Write{Change: facts.Change{Key: key, Value: "v", TTL: 8 * time.Second}})
			c.Run(7 * time.Second)
			for i := range 2 {
				if c.Machine(i).Shared(key) == nil {
					t.Errorf("off by %v: node %d does not have the value of node %d after 7s of 8", off, i, writer)
				}
			}
			c.Run(2 * time.Second)
			for i := range 2 {
				if c.Machine(i).Shared(key) != nil {
					t.Errorf("off by %v: node %d has the value of node %d after 9s of 8", off, i, writer)
				}
			}
		}
	}
}

// Clocks that differ only a little are not reported as wrong.
func TestSmallDifferencesOfClocksDoNotMatter(t *testing.T) {
	t.Parallel()
	_, reports := skewed(t, 3, map[int]time.Duration{1: time.Second, 2: -900 * time.Millisecond})
	if len(reports.all) > 0 {
		t.Errorf("reported %q", reports.all)
	}
}

// The clock of a host is eight hours ahead, and is then corrected. However many members there are, and
// however long they had to forget the value, it is shown until its time.
func TestExpiryByAWrongClockIsNotFinal(t *testing.T) {
	t.Parallel()
	for nodes := 1; nodes <= 3; nodes++ {
		for _, wrongFor := range []time.Duration{time.Second, 10 * time.Minute} {
			c, _ := skewed(t, nodes, nil)
			c.Step(0, &core.Write{Change: facts.Change{Key: "k", Value: "v", TTL: time.Hour}})
			c.Run(time.Second)
			c.Skew(nodes-1, 8*time.Hour)
			c.Run(wrongFor)
			c.Skew(nodes-1, 0)
			c.Run(10 * time.Second)
			for i := range nodes {
				if c.Machine(i).Shared("k") == nil {
					t.Errorf("wrong for %v: node %d of %d does not show the value", wrongFor, i, nodes)
				}
			}
		}
	}
}

// A host boots with a wrong clock. From the moment of its join, it dates and expires values by the time of
// the cluster.
func TestANodeThatJoinsTakesTheTimeOfTheCluster(t *testing.T) {
	t.Parallel()
	for _, off := range []time.Duration{8 * time.Hour, -8 * time.Hour} {
		joined := false
		c := newCluster(t, Options{Nodes: 4, Seed: 1, Observe: func(node int, _ time.Duration, e *core.Event) {
			joined = joined || node == 3 && e.Kind == effect.JoinDone
		}})
		c.Start(0)
		c.Start(1, 0)
		c.Start(2, 0)
		c.Run(10 * time.Second)
		c.Step(0, &core.Write{Change: facts.Change{Key: "before", TTL: time.Hour}})
		c.Skew(3, off)
		c.Start(3, 0)
		for !joined {
			c.Run(time.Millisecond)
		}
		c.Step(3, &core.Write{Change: facts.Change{Key: "after", TTL: time.Minute}})
		shown := func(when, key string, want bool) {
			for i := range 4 {
				if got := c.Machine(i).Shared(key) != nil; got != want {
					t.Errorf("off by %v, %s: node %d shows %q: %t", off, when, i, key, got)
				}
			}
		}
		c.Run(500 * time.Millisecond)
		shown("after the join", "before", true)
		c.Run(10 * time.Second)
		shown("within its TTL", "after", true)
		c.Skew(3, 0)
		c.Run(time.Minute)
		shown("after the correction", "before", true)
		shown("after its TTL", "after", false)
	}
}

// The clock of a running member is set back. What it writes next lasts for its TTL.
func TestAClockThatIsSetBackDoesNotShortenATTL(t *testing.T) {
	t.Parallel()
	c, _ := skewed(t, 3, nil)
	c.Skew(2, -8*time.Hour)
	c.Step(2, &core.Write{Change: facts.Change{Key: "k", TTL: time.Hour}})
	c.Run(10 * time.Second)
	for i := range 3 {
		if c.Machine(i).Shared("k") == nil {
			t.Errorf("node %d does not show the value", i)
		}
	}
}

// When the monotonic clock jumps ahead, the wall clock seems to step back. It is right all the same.
func TestAJumpOfTheMonotonicClockExpiresNothing(t *testing.T) {
	t.Parallel()
	c, _ := skewed(t, 3, nil)
	c.Step(2, &core.Write{Change: facts.Change{Key: "k", TTL: time.Hour}})
	c.CutBoth([]int{2}, []int{0, 1})
	c.Jump(2, 8*time.Hour)
	c.Run(time.Minute)
	if c.Machine(2).Shared("k") == nil {
		t.Error("the value is hidden")
	}
}
