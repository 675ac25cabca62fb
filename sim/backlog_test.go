package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
)

// putMany writes values at once, as Facts.Put does without Confirm, and returns the last key.
func putMany(t *testing.T, c *Cluster, node, count, size int) (last string) {
	t.Helper()
	value := strings.Repeat("x", size)
	for i := range count {
		last = fmt.Sprintf("many/%d/%d", node, i)
		w := &core.Write{Change: facts.Change{Key: last, Value: value}}
		c.Step(node, w)
		if w.Err != nil {
			t.Fatal(w.Err)
		}
	}
	return last
}

// showKey returns a condition that holds when all the nodes show a key.
func showKey(c *Cluster, nodes []int, key string) func() bool {
	return func() bool {
		return !slices.ContainsFunc(nodes, func(i int) bool { return shownAt(c, i, key) == "" })
	}
}

func requireCurrent(t *testing.T, c *Cluster, nodes []int) {
	t.Helper()
	for _, i := range nodes {
		if f := c.Machine(i).Freshness(); f.Age(member.Time(c.Clock(i))) > 0 {
			t.Fatalf("seed %d, at %v: n%d is stale: %+v", c.seed, c.Now(), i, f)
		}
	}
}

// behindOneLink returns six nodes that share 2 Mbit/s. A megabyte takes 20 s to reach all of them.
func behindOneLink(t *testing.T, seed uint64) (*Cluster, []int) {
	t.Helper()
	c, all := formed(t, 6, seed), span(0, 6)
	c.ShareLink(all, Link{Bandwidth: 250_000, Queue: 2 * time.Second})
	return c, all
}

func TestABacklogDelaysNoOtherWriter(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	for seed, size := range []int{300, 5000} {
		c, all := behindOneLink(t, uint64(seed))
		began, last := c.Now(), putMany(t, c, 5, 1_000_000/size, size)
		for i := range 15 {
			c.Run(time.Second)
			if took, lacking := confirmed(t, c, i%5, fmt.Sprint("k", i), "1"); took > time.Second || lacking != nil {
				t.Fatalf("beside values of %d bytes, write %d takes %v, and %v lack it", size, i, took, lacking)
			}
			requireCurrent(t, c, span(0, 5))
		}
		until(t, c, began+32*time.Second-c.Now(), "the backlog has arrived", showKey(c, all, last))
	}
}

func TestAWriteBehindABacklogWaitsForItsTurn(t *testing.T) {
	t.Parallel()
	c, _ := behindOneLink(t, 1)
	putMany(t, c, 5, 500, 500)
	if took, lacking := confirmed(t, c, 5, "k", "1"); lacking != nil {
		t.Errorf("after %v, %v are lacking", took, lacking)
	}
}

// The first limit is the time without a window, and a round trip for the packet train. On the longer route that time is
// 0.7 s, but about three runs in ten take 1.4 s. Without the train, the burst takes at least 1.6 s there.
func TestABurstOnAWideLinkDoesNotWaitForTheWindow(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const ms = time.Millisecond
	for _, test := range []struct {
		before, after, best, within time.Duration
	}{{5 * ms, 5 * ms, 90 * ms, 90 * ms}, {40 * ms, 40 * ms, 700 * ms, 1500 * ms}, {ms, 40 * ms, 700 * ms, 1500 * ms}} {
		fastest := time.Hour
		took := testseed.Median(9, func(seed uint64) time.Duration {
			c := newCluster(t, Options{Nodes: 8, Seed: seed, Network: Network{Latency: test.before}})
			c.StartAll(0)
			c.Run(20 * time.Second)
			c.SetNetwork(Network{Latency: test.after})
			c.Run(time.Minute)
			took := until(t, c, 5*time.Second, "the burst has arrived", showKey(c, span(0, 8), putMany(t, c, 0, 200, 1000)))
			fastest = min(fastest, took)
			return took
		})
		if took > test.within || fastest > test.best {
			t.Errorf("with a latency of %v and then %v, the burst takes %v, and at best %v", test.before, test.after, took, fastest)
		}
	}
}

func TestABurstFindsALongerRouteWithinAFewRoundTrips(t *testing.T) {
	t.Parallel()
	c := formed(t, 8, 1)
	c.SetNetwork(Network{Latency: 40 * time.Millisecond})
	until(t, c, time.Second, "the burst has arrived", showKey(c, span(0, 8), putMany(t, c, 0, 200, 1000)))
}

// The limit is the time on a route that was always as long.
func TestWritesAfterARestKnowALongerRoute(t *testing.T) {
	t.Parallel()
	for seed := range uint64(4) {
		c := formed(t, 4, seed)
		c.SetNetwork(Network{Latency: 160 * time.Millisecond})
		c.Run(8 * time.Second)
		for i := range 20 {
			key := fmt.Sprint("k", i)
			putAndConfirm(c, i%2, key, strings.Repeat("x", 5000))
			c.After(1200*time.Millisecond, func() {
				if !showKey(c, span(0, 4), key)() {
					t.Errorf("seed %d: write %d is late", seed, i)
				}
			})
			c.Run(300 * time.Millisecond)
		}
		c.Run(time.Second)
	}
}

func TestABacklogOnALongNarrowLinkDelaysNoOtherWriter(t *testing.T) {
	t.Parallel()
	c := newCluster(t, Options{Nodes: 6, Seed: 1, Network: Network{Latency: 20 * time.Millisecond}})
	c.ShareLink(span(0, 6), Link{Bandwidth: 250_000, Queue: 4 * time.Second})
	c.StartAll(0)
	c.Run(30 * time.Second)
	putMany(t, c, 5, 1000, 1000)
	for i := range 10 {
		c.Run(time.Second)
		putAndConfirm(c, 0, fmt.Sprint("k", i), "1")
		until(t, c, time.Second, "all show the write", showKey(c, span(0, 6), fmt.Sprint("k", i)))
	}
}

func TestUrgentWritesOvertakeALongBacklog(t *testing.T) {
	t.Parallel()
	c, all := behindOneLink(t, 1)
	began, last := c.Now(), putMany(t, c, 5, 1000, 1000)
	within := 4 * time.Second // members let the first one wait for the backlog
	for i := range 8 {
		c.Run(time.Second / 2)
		key := fmt.Sprint("hearsay/nodes/", i) // the check of an external service
		if took, lacking := confirmed(t, c, 5, key, "1"); took > time.Second || len(lacking) != 5 {
			t.Fatalf("write %d is answered after %v, and warns of %v", i, took, lacking)
		}
		until(t, c, within, "all show "+key, showKey(c, all, key))
		within = time.Second / 2
		if f := c.Machine(0).Freshness(); f.Age(member.Time(c.Clock(0))+1) == 0 {
			t.Fatalf("n0 shows %s out of order, and is not stale", key)
		}
		// The busy writer's acknowledgments queue behind its own batches, so n1 may judge it to be slow. A write then
		// names it in a warning instead of waiting for it, but must still reach it in time.
		took, lacking := confirmed(t, c, 1, key, "2")
		if took > time.Second || slices.ContainsFunc(lacking, func(node int) bool { return node != 5 }) {
			t.Fatalf("write %d of another member takes %v, and %v lack it", i, took, lacking)
		}
		until(t, c, time.Second-took, "the busy writer shows the write", func() bool { return shownAt(c, 5, key) == "2" })
	}
	until(t, c, began+32*time.Second-c.Now(), "the backlog has arrived", showKey(c, all, last))
	c.Run(3 * time.Second)
	requireCurrent(t, c, all)
}

func TestAPlainWriteBehindALongBacklogAgesNobody(t *testing.T) {
	t.Parallel()
	c, all := behindOneLink(t, 1)
	putMany(t, c, 5, 500, 1000)
	c.Run(time.Second / 2)
	putAndConfirm(c, 5, "k", "1")
	until(t, c, 20*time.Second, "all show it", func() bool {
		requireCurrent(t, c, all)
		return showKey(c, all, "k")()
	})
}

func TestAWriteThatWaitsAtTheMembersOutlivesItsWriter(t *testing.T) {
	t.Parallel()
	c, _ := behindOneLink(t, 1)
	putMany(t, c, 5, 1000, 1000)
	c.Run(time.Second / 2)
	putAndConfirm(c, 5, "k", "1")
	c.Run(6 * time.Second)
	c.Pause(5)
	until(t, c, 20*time.Second, "the others show it", showKey(c, span(0, 5), "k"))
	c.Run(5 * time.Second)
	requireCurrent(t, c, span(0, 5))
}

func TestARevocationOvertakesABacklog(t *testing.T) {
	t.Parallel()
	c, all := behindOneLink(t, 1)
	putMany(t, c, 5, 2000, 500)
	putAndConfirm(c, 5, facts.InternalPrefix+"revoked", strings.Repeat("x", 3000))
	until(t, c, 5*time.Second, "all show it", showKey(c, all, facts.InternalPrefix+"revoked"))
}

func TestReplacedValuesOfABacklogAreSkipped(t *testing.T) {
	t.Parallel()
	c, all := behindOneLink(t, 1)
	for range 500 {
		putMany(t, c, 5, 1, 5000)
	}
	putAndConfirm(c, 5, "last", "1")
	until(t, c, 8*time.Second, "all show the last write", showKey(c, all, "last"))
}

func TestABacklogWaitsOnlyForBandwidth(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	for name, test := range map[string]struct {
		trouble func(*Cluster)
		within  time.Duration
	}{
		"none":          {func(*Cluster) {}, 200 * time.Millisecond},
		"slow member":   {func(c *Cluster) { c.SetLink(5, Link{Bandwidth: 125_000}) }, 5 * time.Second},
		"frozen member": {func(c *Cluster) { c.Pause(5) }, 5 * time.Second},
		"longer route":  {func(c *Cluster) { c.SetNetwork(Network{Latency: 40 * time.Millisecond}) }, 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			c := formed(t, 6, 1)
			test.trouble(c)
			until(t, c, test.within, "the backlog has arrived", showKey(c, span(0, 5), putMany(t, c, 0, 300, 10_000)))
		})
	}
}

func TestANodeThatLeavesSendsItsBacklogAtOnce(t *testing.T) {
	t.Parallel()
	c := formed(t, 3, 1)
	c.SetNetwork(Network{Latency: 40 * time.Millisecond})
	last := putMany(t, c, 0, 200, 1000)
	c.Step(0, &core.Confirm{Last: true})
	until(t, c, time.Second, "the backlog has arrived", showKey(c, span(0, 3), last))
}

// n0 misses the broadcasts of n1 while it gets the writes of n4 and n5, in small batches or in one long transfer.
func TestASlowWriterKeepsNobodyFromSyncing(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, size := range []int{500, 300_000} {
		longest := testseed.Median(7, func(seed uint64) (longest time.Duration) {
			c := formed(t, 6, seed)
			for _, slow := range []int{4, 5} {
				c.SetLink(slow, Link{Bandwidth: 32_000, Queue: 200 * time.Millisecond})
				putMany(t, c, slow, 900_000/size, size)
			}
			for i := range 10 {
				c.Run(4 * time.Second)
				key := fmt.Sprint("k", i)
				c.Cut(span(1, 6), []int{0})
				c.After(300*time.Millisecond, func() { c.Mend(span(2, 6), []int{0}) })
				putAndConfirm(c, 1, key, strings.Repeat("y", 2000))
				took := until(t, c, 3*time.Minute, "the healthy members show "+key, showKey(c, span(0, 4), key))
				longest = max(longest, took)
			}
			return longest
		})
		if longest > 8*time.Second {
			t.Errorf("beside values of %d bytes, the slowest write takes %v", size, longest)
		}
	}
}

func TestTheLastSurvivorHasNoBacklog(t *testing.T) {
	t.Parallel()
	c := formed(t, 2, 1)
	c.Kill(1)
	putMany(t, c, 0, 20, 500) // nothing confirms these, so a drain becomes due
	c.Run(2 * time.Minute)
	putMany(t, c, 0, 20, 5000)
	if took, _ := confirmed(t, c, 0, "k", "1"); took > 0 {
		t.Errorf("a write takes %v", took)
	}
}

func TestFewWritesGetAWarningUnderHeavyLoss(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const seeds, writes = 16, 150
	warned := 0
	for seed := range uint64(seeds) {
		c := newCluster(t, Options{Nodes: 6, Seed: seed, Network: Network{Latency: 20 * time.Millisecond, Jitter: 5 * time.Millisecond}})
		c.StartAll(0)
		c.Run(20 * time.Second)
		c.LossOn(span(0, 6), span(0, 6), 0.3)
		for i := range writes {
			wait := new(core.Confirm)
			wait.Then = func() { warned += min(len(wait.Lacking), 1) }
			c.Step(i%3, &core.Write{Change: facts.Change{Key: fmt.Sprint("b", i), Value: "v"}})
			c.Step(i%3, wait)
			c.Run(400 * time.Millisecond)
		}
	}
	if warned > 102 { // as many as in 0.6
		t.Errorf("%d of %d writes got a warning", warned, seeds*writes)
	}
}
