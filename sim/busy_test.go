package sim

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
)

// All nodes join one node at once, and for half a minute each packet takes 50 ms of processor time
// at every node. The others are done after 8 s. By then the seed has a backlog of 12 s, and answers
// each ping that late. With these random seeds most of the others used to declare it dead, because
// they did not wait for its denial.
func TestANodeThatAllJoinIsNotHeldDeadForBeingBusy(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const nodes, each, rush = 100, 50 * time.Millisecond, 30 * time.Second
	for _, seed := range []uint64{3, 16} {
		c := newCluster(t, Options{Nodes: nodes, Seed: seed})
		for i := range nodes {
			c.Slow(i, each)
			c.After(rush, func() { c.Slow(i, 0) })
		}
		c.StartAll(0)
		until(t, c, 20*time.Second, "full views", c.Full)
		c.Run(time.Minute)
		if n := c.Stats().FalseDeaths; n != 0 || !c.Full() {
			t.Errorf("seed %d: %d false deaths, full views: %v", seed, n, c.Full())
		}
	}
}

// A few nodes have a slow processor, while the others process packets without delay.
func TestANodeWithASlowProcessorIsNotHeldDead(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, tt := range []struct {
		nodes, slow int
		each        time.Duration
		seeds       uint64
	}{{8, 1, 250 * time.Millisecond, 15}, {8, 1, 300 * time.Millisecond, 15}, {64, 4, 100 * time.Millisecond, 3}} {
		for seed := range tt.seeds {
			c := formed(t, tt.nodes, seed)
			for i := range tt.slow {
				c.Slow(i, tt.each)
			}
			c.Run(2 * time.Minute)
			if n := c.Stats().FalseDeaths; n != 0 {
				t.Errorf("%d of %d nodes take %v a packet, seed %d: %d false deaths", tt.slow, tt.nodes, tt.each, seed, n)
			}
			for i := range tt.slow {
				c.Slow(i, 0)
			}
			c.Run(time.Minute) // the slow nodes clear their backlog and recover
			c.Kill(0)
			until(t, c, 10*time.Second, "its crash is known", func() bool { return c.All(member.Dead, 0) })
		}
	}
}
