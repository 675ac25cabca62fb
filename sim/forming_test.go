package sim

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
)

// All nodes start at once, and then write metadata, as agents do with the results of health checks.
// So no two views are equal for long, and yet a crash must not stay unnoticed.
func TestACrashInTheFirstSeconds(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const n, writes = 32, 20 // a second
	for _, after := range []time.Duration{0, 3 * time.Second} {
		for seed := range uint64(5) {
			c := newCluster(t, Options{Nodes: n, Seed: seed, Network: DefaultNetwork()})
			count := 0
			var write func()
			write = func() {
				count++
				c.Step(count%(n-1), &core.Put{Key: "load", Value: fmt.Append(nil, count)})
				c.After(time.Second/writes, write)
			}
			c.StartAll(0)
			c.After(time.Second, write)
			until(t, c, 10*time.Second, "full views", c.Full)
			c.Run(after)
			c.Kill(n - 1)
			until(t, c, 15*time.Second, "dead everywhere", func() bool { return c.All(member.Dead, n-1) })
			if f := c.Stats().FalseDeaths; f != 0 {
				t.Errorf("seed %d: %d false deaths", seed, f)
			}
		}
	}
}

// The contact sends each node those that join after it, so that they need not ask each other.
func TestARushOfJoins(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const n = 250
	for _, contactDies := range []bool{false, true} {
		c := newCluster(t, Options{Nodes: n, Seed: 1})
		c.StartAll(time.Second)
		if contactDies {
			c.Run(1010 * time.Millisecond)
			c.Kill(0)
		}
		took, _ := c.RunUntil(time.Minute, 50*time.Millisecond, func() bool {
			for i := 1; i < n; i++ {
				if m := c.Machine(i); m == nil || m.Len() < n {
					return false
				}
			}
			return true
		})
		limit := 1500 * time.Millisecond
		if contactDies {
			limit = 20 * time.Second
		}
		if took > limit || c.Stats().FalseDeaths > 0 {
			t.Errorf("contact dies: %t: all know each other after %v, with %d false deaths", contactDies, took, c.Stats().FalseDeaths)
		}
	}
}

// With metadata the views take several batches, which the later members have to follow.
func TestARushOfJoinsWithLargeViews(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const n = 150
	c := newCluster(t, Options{Nodes: n, Seed: 1})
	for i := range n {
		c.After(time.Duration(i)*10*time.Millisecond, func() {
			c.Start(i)
			c.Step(i, &core.Put{Key: "services", Value: make([]byte, 6000)})
			if i > 0 {
				c.Step(i, &core.Join{Addrs: []netip.AddrPort{c.nodes[0].addr}})
			}
		})
	}
	c.Run(n * 10 * time.Millisecond)
	took, _ := c.RunUntil(time.Minute, 50*time.Millisecond, func() bool { return c.Full() && c.Agreed() })
	if sent := c.Stats().FrameBytes; took > 2*time.Second || sent > 2*n*n*6000 {
		t.Errorf("all agree %v after the last join, and %d bytes were sent", took, sent)
	}
}

// After a long rush, silence is no evidence for a while. A refused stream is.
func TestAProcessThatEndsAfterARushIsKnownAtOnce(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const n = 150
	network := DefaultNetwork()
	network.Refuse = true
	for seed := range uint64(3) {
		c := newCluster(t, Options{Nodes: n, Seed: seed, Network: network})
		c.StartAll(5 * time.Second)
		until(t, c, time.Minute, "full views", c.Full)
		c.Run(5 * time.Second)
		c.Kill(n - 1)
		c.Run(2 * time.Second)
		informed := 0
		for i := range n - 1 {
			if c.StateOf(i, n-1) == member.Dead {
				informed++
			}
		}
		c.Run(500 * time.Millisecond) // the last member may need just over 2 s
		if all, f := c.All(member.Dead, n-1), c.Stats().FalseDeaths; informed <= n/2 || !all || f > 0 {
			t.Errorf("seed %d: known to %d members after 2 s, and to all after 2.5 s: %v; %d false deaths", seed, informed, all, f)
		}
	}
}

// All members are late for a moment, while they still take the cluster for forming. Then a process ends.
func TestACrashAfterAStallInAYoungCluster(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const first, n = 40, 64
	for seed := range uint64(3) {
		c := newCluster(t, Options{Nodes: n, Seed: seed, Network: hostsRefuse()})
		c.Start(0)
		for i := 1; i < n; i++ {
			c.Start(i, 0)
			if i >= first { // stragglers prolong the forming
				c.Run(250 * time.Millisecond)
			}
		}
		c.Run(10 * time.Second)
		stalled := hostsRefuse()
		stalled.Latency = 150 * time.Millisecond
		c.SetNetwork(stalled)
		c.Run(2 * time.Second)
		c.SetNetwork(hostsRefuse())
		c.Run(time.Duration(seed) * 200 * time.Millisecond)
		c.Kill(n - 1)
		until(t, c, 2*time.Second, "dead everywhere", func() bool { return c.All(member.Dead, n-1) })
	}
}

// seedShare returns which percentage of all bytes since the start node 0 has sent.
func seedShare(c *Cluster) float64 {
	seed, all := c.Sent(0), c.Stats()
	return 100 * float64(seed.Bytes+seed.FrameBytes) / float64(all.Bytes+all.FrameBytes)
}

func TestASeedSendsATenthOfAColdStartAtMost(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const spread = 2 * time.Second
	c := newCluster(t, Options{Nodes: 1000, Seed: 1})
	c.StartAll(spread)
	took, _ := c.RunUntil(time.Minute, 250*time.Millisecond, c.Full)
	t.Logf("full views after %v; the seed has sent %d bytes, %.1f %%", took, c.Sent(0).FrameBytes, seedShare(c))
	if seedShare(c) > 10 || took > 2*spread || c.Stats().FalseDeaths > 0 {
		t.Errorf("the share is too large, the start too slow, or there were %d false deaths", c.Stats().FalseDeaths)
	}
}

// loadedCluster returns a cluster in which the first nodes have run for a minute, with 2 MB of metadata among them.
func loadedCluster(t *testing.T, first, n int) *Cluster {
	c := newCluster(t, Options{Nodes: n, Seed: 1})
	c.Start(0)
	for i := 1; i < first; i++ {
		c.Start(i, 0)
		for k := range 4 {
			c.Step(i, &core.Put{Key: fmt.Sprint(k), Value: make([]byte, 500_000/(first-1))})
		}
	}
	c.Run(time.Minute)
	return c
}

func TestABusySeedRefersJoinersToLoadedMembers(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const first, n, view = 20, 40, 2_000_000
	c := loadedCluster(t, first, n)
	before := c.Sent(0).FrameBytes
	for i := first; i < n; i++ {
		c.Start(i, 0)
	}
	until(t, c, 5*time.Second, "full views", func() bool { return c.Full() && c.Agreed() })
	if views := (c.Sent(0).FrameBytes - before) / view; views > 6 {
		t.Errorf("the seed has sent %d views to %d joiners", views, n-first)
	}
}

func TestAJoinerTakesOneLargeViewOfFive(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const first, view = 10, 2_000_000
	c := loadedCluster(t, first, first+1)
	before := c.Stats().FrameBytes
	c.Start(first, 0, 1, 2, 3, 4)
	until(t, c, time.Second, "full views", func() bool { return c.Full() && c.Agreed() })
	c.Run(15 * time.Second)
	if sent := c.Stats().FrameBytes - before; sent > view+5*600_000 {
		t.Errorf("%d bytes were sent", sent)
	}
}

// Each node asks three seeds, which refer it to different newcomers. So these pass members on in circles.
func TestARushOfJoinsThroughThreeSeedsEnds(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const n = 200
	c := newCluster(t, Options{Nodes: n, Seed: 1})
	c.Start(0, 1, 2)
	c.Start(1, 0, 2)
	c.Start(2, 0, 1)
	for i := 3; i < n; i++ {
		c.After(time.Duration(i)*5*time.Millisecond, func() { c.Start(i, 0, 1, 2) })
	}
	c.Run(time.Second)
	until(t, c, 1500*time.Millisecond, "full views", c.Full)
	c.Run(2 * time.Second)
	before := c.Stats().Frames
	c.Run(2 * time.Second)
	if frames := c.Stats().Frames - before; frames > n/10 {
		t.Errorf("%d frames after the rush", frames)
	}
}
