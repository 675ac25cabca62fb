package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/copies"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// snapshotted returns a cluster of four, and a function that resumes n0 from a snapshot of its memory at this moment. A
// second run with the same random seed is that snapshot. The node does not see that time has passed.
func snapshotted(t *testing.T, prepare func(*Cluster)) (c *Cluster, resume func()) {
	t.Helper()
	run := func() *Cluster {
		c := newCluster(t, Options{Nodes: 4, Seed: 1, KeepDisk: true})
		c.StartAll(0)
		c.Run(10 * time.Second)
		confirmed(t, c, 0, "before", "1")
		prepare(c)
		return c
	}
	c = run()
	return c, func() {
		snapshot, n := run(), c.nodes[0]
		n.machine, n.wakeAt = snapshot.Machine(0), 0
		n.clock = clock{since: c.now, reads: snapshot.now}
		c.arm(n)
	}
}

func requireValue(t *testing.T, c *Cluster, key, want string) {
	t.Helper()
	for i := range c.Len() {
		if got := shownAt(c, i, key); got != want {
			t.Errorf("n%d has %.10q for %s, want %.10q", i, got, key, want)
		}
	}
}

func TestAResumedSnapshotLosesNoWrite(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	meanwhile := map[string]func(*Cluster){
		"soon":           func(c *Cluster) { c.Run(6 * time.Second) },
		"member restart": func(c *Cluster) { c.Kill(1); c.Start(1, 2); c.Run(20 * time.Second) },
		// Members take the datagrams of the resumed node for replays.
		"no datagrams":  func(c *Cluster) { c.Run(6 * time.Second); c.SetLinkFault([]int{0}, span(1, 4), LinkFault{NoUDP: true}) },
		"declared dead": func(c *Cluster) { c.Kill(0); c.Run(2 * time.Minute) },
	}
	for name, pass := range meanwhile {
		for _, size := range []int{1, 40_000} {
			for _, undone := range []int{1, 3, 9} {
				t.Run(fmt.Sprint(name, "/", size, "/", undone), func(t *testing.T) {
					c, resume := snapshotted(t, func(*Cluster) {})
					for i := range undone {
						confirmed(t, c, 0, fmt.Sprint("undone", i), "1")
					}
					pass(c)
					resume()
					value := strings.Repeat("x", size)
					putAndConfirm(c, 0, "a", value)
					c.Step(0, &core.Erase{Key: "before"})
					confirmed(t, c, 0, "b", "1") // it fails if a member is not named, and lacks the write
					c.Run(2 * time.Minute)
					requireValue(t, c, "a", value)
					requireValue(t, c, "b", "1")
					requireValue(t, c, "before", "")
					for i := range undone {
						requireValue(t, c, fmt.Sprint("undone", i), "1")
					}
					requireCurrent(t, c, span(0, 4))
				})
			}
		}
	}
}

// The roots do not show this: both runs give the same key the same dot.
func TestAResumedSnapshotCountsNoCopiesOfAnotherWrite(t *testing.T) {
	t.Parallel()
	for name, pass := range map[string]func(*Cluster){
		"at once":   func(*Cluster) {},
		"replaced":  func(c *Cluster) { putAndConfirm(c, 1, "k", "other") },
		"forgotten": func(c *Cluster) { putAndConfirm(c, 1, "k", "other"); c.Run(3 * time.Minute) },
	} {
		t.Run(name, func(t *testing.T) {
			c, resume := snapshotted(t, func(*Cluster) {})
			confirmed(t, c, 0, "k", "undone")
			pass(c)
			for _, value := range []string{"first", "second"} {
				c.Run(time.Second)
				resume()
				c.Skew(0, 0) // the hypervisor sets the clock
				write := &core.Write{Change: facts.Change{Key: "k", Value: value}}
				c.Step(0, write)
				wait := &core.Replicate{Dot: write.Dot, Members: 2}
				c.Step(0, wait)
				c.Run(30 * time.Second)
				if wait.Outcome != copies.Unknown {
					t.Errorf("the wait for the %s write ends with %d", value, wait.Outcome)
				}
				requireValue(t, c, "k", value)
			}
		})
	}
}

func TestAResumedSnapshotUndoesNoLaterWrite(t *testing.T) {
	t.Parallel()
	c, resume := snapshotted(t, func(c *Cluster) {
		putAndConfirm(c, 0, "replaced", "old")
		putAndConfirm(c, 0, "deleted", "old")
	})
	c.Run(time.Second)
	c.Step(0, &core.Erase{Key: "deleted"})
	confirmed(t, c, 0, "replaced", "new")
	c.Run(3 * time.Minute)
	resume()
	c.Run(time.Minute)
	requireValue(t, c, "replaced", "new")
	requireValue(t, c, "deleted", "")
}

func TestAPauseIsNoRollback(t *testing.T) {
	t.Parallel()
	c := formed(t, 3, 1)
	epoch := c.Machine(0).Member(0).Claim.Epoch
	putAndConfirm(c, 0, "a", "1")
	c.Suspend(0)
	c.Run(2 * time.Second)
	c.Resume(0)
	took, lacking := confirmed(t, c, 0, "b", "1")
	if now := c.Machine(0).Member(0).Claim.Epoch; took > 10*time.Millisecond || lacking != nil || now != epoch {
		t.Errorf("a write takes %v, %v lack it, and epoch %d has become %d", took, lacking, epoch, now)
	}
}

func TestTheMetadataOfAResumedSnapshotSpreads(t *testing.T) {
	t.Parallel()
	for _, undone := range []int{1, 5} {
		c, resume := snapshotted(t, func(*Cluster) {})
		for i := range undone {
			c.Step(0, &core.Put{Key: "role", Value: fmt.Append(nil, i)})
			c.Run(10 * time.Second)
		}
		resume()
		c.Step(0, &core.Put{Key: "role", Value: []byte("resumed")})
		until(t, c, 15*time.Second, "all have the new value", func() bool {
			return !slices.ContainsFunc(span(1, 4), func(i int) bool {
				value, _ := c.Machine(i).Meta(c.ID(0), "role")
				return string(value) != "resumed"
			})
		})
	}
}

func TestAResumedSnapshotStopsReusingTheNumbersOfMessages(t *testing.T) {
	t.Parallel()
	c, resume := snapshotted(t, func(*Cluster) {})
	publish := func(count int) {
		for range count {
			c.Step(0, &core.Publish{Topic: "t"})
			c.Run(time.Second)
		}
	}
	publish(20)
	c.Run(3 * time.Minute)
	resume()
	publish(5)
	if got := c.Machine(1).Broadcasts().Delivered; got != 24 {
		t.Errorf("n1 has got %d messages, want all 25 but the one that has shown the rollback", got)
	}
}
