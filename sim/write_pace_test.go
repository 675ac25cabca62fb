package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

const regionTrip = 80 * time.Millisecond

// acrossRegions returns a cluster whose members are regionTrip apart.
func acrossRegions(t *testing.T, nodes int, seed uint64) *Cluster {
	t.Helper()
	c := newCluster(t, Options{Nodes: nodes, Seed: seed, Network: Network{Latency: regionTrip / 2, Jitter: time.Millisecond}})
	c.StartAll(0)
	c.Run(20 * time.Second)
	return c
}

// writeSteadily makes 200 small writes per second at one node, and returns the mean time until a write is visible.
func writeSteadily(c *Cluster, seconds int) time.Duration {
	var sum, count time.Duration
	for i := range 200 * seconds {
		c.Step(1, &core.Write{Change: facts.Change{Key: fmt.Sprint("k", i), Value: "on"}})
		began, w := c.Now(), new(core.Confirm)
		w.Then = func() {
			sum += c.Now() - began
			count++
		}
		c.Step(1, w)
		c.Run(time.Second / 200)
	}
	return sum / count
}

func TestConcurrentWritesOnAnIdleLinkTakeOneRoundTrip(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{3, 10} {
		if took := writeSteadily(acrossRegions(t, nodes, 1), 2); took > regionTrip*5/4 {
			t.Errorf("among %d nodes a write takes %v", nodes, took)
		}
	}
}

// A batch for each write would cost 400 datagrams per second and member.
func TestWritesShareBatchesInALargeCluster(t *testing.T) {
	testsize.Slow(t)
	t.Parallel()
	const nodes, seconds = 40, 3
	c := acrossRegions(t, nodes, 1)
	before := c.Stats().Packets
	writeSteadily(c, seconds)
	if each := (c.Stats().Packets - before) / nodes / seconds; each > 100 {
		t.Errorf("the writes cost %d datagrams per second and member", each)
	}
}

// The link carries the writes only if many of them share a batch.
func TestWritesShareBatchesBehindAQueue(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	took := testseed.Median(5, func(seed uint64) time.Duration {
		c := acrossRegions(t, 10, seed)
		c.ShareLink(span(0, 10), Link{Bandwidth: 200_000, Queue: 50 * time.Millisecond})
		return writeSteadily(c, 20)
	})
	if took > 700*time.Millisecond {
		t.Errorf("a write takes %v", took)
	}
}
