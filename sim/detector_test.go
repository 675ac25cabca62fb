package sim

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
)

// overfill puts all nodes behind one link, and lets some offer three times what it carries.
func overfill(c *Cluster, origins, size int) (stop func()) {
	bandwidth := 12_800 * c.Len()
	c.ShareLink(span(0, c.Len()), Link{Bandwidth: bandwidth, Queue: 500 * time.Millisecond})
	pause := time.Duration(size*(c.Len()-1)) * time.Second / time.Duration(3*bandwidth)
	return every(c, pause, func(n int) { call(c, n%origins, size, offerDeadline) })
}

// onStreams returns a cluster that has found out that its UDP is blocked.
func onStreams(t *testing.T, nodes int, seed uint64) *Cluster {
	c, all := formed(t, nodes, seed), span(0, nodes)
	c.SetLinkFault(all, all, LinkFault{NoUDP: true})
	c.Run(20 * time.Second)
	return c
}

func TestBlockedUDPIsFoundAsQuicklyAfterAFloodAsBefore(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	all := span(0, 5)
	for _, senders := range [][]int{all, {1}} {
		took := testseed.Median(5, func(seed uint64) time.Duration {
			c := formed(t, len(all), seed)
			stop := overfill(c, 1+int(seed%3), 800)
			c.Run(8 * time.Second)
			stop()
			c.ShareLink(all, Link{})
			c.SetLinkFault(senders, all, LinkFault{NoUDP: true})
			putAndConfirm(c, 1, "k", "v")
			return until(t, c, 30*time.Second, "all show the write", showKey(c, all, "k"))
		})
		if took > 3*time.Second {
			t.Errorf("without UDP from %v, the write takes %v", senders, took)
		}
	}
}

// The larger cluster counts as forming, so its probes open no connections.
func TestTheFirstMessageWithoutUDPDoesNotWait(t *testing.T) {
	t.Parallel()
	for _, nodes := range []int{5, 24} {
		c, all := newCluster(t, Options{Nodes: nodes, Seed: 1, Timing: core.WAN()}), span(0, nodes)
		c.SetLinkFault(all, all, LinkFault{NoUDP: true})
		c.StartAll(0)
		until(t, c, time.Minute, "full views", c.Full)
		c.Run(3 * time.Second)
		call(c, 1, 200, 0)
		until(t, c, 50*time.Millisecond, "all have the message", func() bool { return c.Stats().Delivered == uint64(nodes-1) })
	}
}

func TestDatagramsLeaveTheStreamsWhenUDPIsBack(t *testing.T) {
	t.Parallel()
	c := onStreams(t, 6, 1)
	every(c, 200*time.Millisecond, func(n int) { call(c, n%6, 200, 0) })
	c.Run(5 * time.Second)
	c.Heal()
	c.Run(5 * time.Second)
	before := c.Stats().Frames
	c.Run(5 * time.Second)
	if frames := c.Stats().Frames - before; frames > 0 {
		t.Errorf("%d frames", frames)
	}
}

func TestASilentHostIsNoticedEarlyInAFlood(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, tt := range []struct {
		nodes, size int
		within      time.Duration
	}{{5, 4000, 15 * time.Second}, {5, 30_000, 15 * time.Second}, {2, 4000, 33 * time.Second}} {
		for seed := range uint64(2) {
			c, last := formed(t, tt.nodes, seed), tt.nodes-1
			overfill(c, min(3, last), tt.size)
			c.Run(2 * time.Second)
			c.Kill(last)
			until(t, c, tt.within, "all list it as dead", func() bool { return c.All(member.Dead, last) })
			if n := c.Stats().FalseDeaths; n > 0 {
				t.Errorf("%+v, seed %d: %d false deaths", tt, seed, n)
			}
		}
	}
}

// The link loses nine packets in ten before any node has measured a queue. About one run in a hundred still has
// a false death, and 13 have one if suspects that are heard get no extra time.
func TestASuspectThatIsHeardOutlivesASuddenFlood(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const runs = 100
	wrong := 0
	for seed := range uint64(runs) {
		c := formed(t, 3, seed)
		c.Run(10*time.Second + time.Duration(seed%24)*137*time.Millisecond)
		c.ShareLink(span(0, 3), Link{Bandwidth: 12_000, Queue: 500 * time.Millisecond})
		every(c, 10*time.Millisecond, func(n int) { call(c, n%2, 900, offerDeadline) })
		c.Run(15 * time.Second)
		if c.Stats().FalseDeaths > 0 {
			wrong++
		}
	}
	if wrong > 5 {
		t.Errorf("%d of %d runs have a false death", wrong, runs)
	}
}

func TestAFewSurvivorsDropAllSilentHostsTogether(t *testing.T) {
	t.Parallel()
	const nodes = 30
	for left := 1; left <= 3; left++ {
		c, lost := formed(t, nodes, 1), span(left, nodes)
		for _, i := range lost {
			c.Kill(i)
		}
		until(t, c, 75*time.Second, "all are dead", func() bool { return c.All(member.Dead, lost...) })
		if n := c.Stats().FalseDeaths; n > 0 {
			t.Errorf("%d survivors: %d false deaths", left, n)
		}
	}
}

// The cuts end before, during and after its roll call.
func TestANodeThatWasCutOffKillsNobodyOnItsReturn(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const nodes = 16
	for _, seconds := range []int{20, 48, 55, 80} {
		c := formed(t, nodes, uint64(seconds))
		c.CutBoth([]int{0}, span(1, nodes))
		c.Run(time.Duration(seconds) * time.Second)
		c.Heal()
		until(t, c, 30*time.Second, "full views", func() bool {
			for i := 2; i < nodes; i++ {
				if c.StateOf(1, i) == member.Dead {
					t.Fatalf("after a cut of %d s, n1 lists n%d as dead", seconds, i)
				}
			}
			return c.Full()
		})
	}
}

// Agents stop offering the instances of a suspect.
func TestWithoutUDPNeitherLossNorAFullLinkMakesASuspect(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for name, trouble := range map[string]func(*Cluster){
		"loss":      func(c *Cluster) { c.SetNetwork(Network{Latency: time.Millisecond, Loss: 0.3}) },
		"full link": func(c *Cluster) { overfill(c, 3, 4000) },
	} {
		c := onStreams(t, 8, 1)
		trouble(c)
		c.Run(40 * time.Second)
		if n := c.Stats().Suspicions; n > 0 {
			t.Errorf("%s: %d suspicions", name, n)
		}
	}
}

// silence cuts the last of some nodes off, and waits until the others list it as dead.
func silence(t *testing.T, c *Cluster, nodes int, within time.Duration) {
	t.Helper()
	last := nodes - 1
	c.Kill(last)
	c.CutBoth([]int{last}, span(0, last))
	until(t, c, within, "all list it as dead", func() bool {
		return !slices.ContainsFunc(span(0, last), func(i int) bool { return c.StateOf(i, last) != member.Dead })
	})
	if n := c.Stats().FalseDeaths; n > 0 {
		t.Errorf("%d false deaths", n)
	}
}

// crowd lets 20 nodes join the first ones at once, and then four in each second.
func crowd(t *testing.T, seed uint64, first, nodes int, fault LinkFault) *Cluster {
	c := newCluster(t, Options{Nodes: nodes, Seed: seed})
	c.SetLinkFault(span(0, nodes), span(0, nodes), fault)
	c.Start(0)
	for i := 1; i < first; i++ {
		c.Start(i, 0)
	}
	c.Run(15 * time.Second)
	for i := first; i < nodes; i++ {
		c.After(time.Duration(max(i-first-20, 0))*250*time.Millisecond, func() { c.Start(i, 0) })
	}
	return c
}

func TestASilentHostIsNoticedWhileACrowdJoins(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, fault := range []LinkFault{{}, {NoUDP: true}} {
		c := crowd(t, 1, 10, 70, fault)
		c.Run(2 * time.Second)
		silence(t, c, 10, 25*time.Second)
	}
}

// falseDeathsInAStarvedCrowd lets 100 nodes join while they share 0.3 cores.
func falseDeathsInAStarvedCrowd(t *testing.T, seed uint64, fault LinkFault) int {
	c := crowd(t, seed, 10, 100, fault)
	c.ShareCPU(span(0, 100), CPU{Cores: 0.3})
	c.Run(100 * time.Second)
	return int(c.Stats().FalseDeaths)
}

func TestACrowdWithoutCPUTimeKillsNobody(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	if n := falseDeathsInAStarvedCrowd(t, 1, LinkFault{}); n > 0 {
		t.Errorf("%d false deaths", n)
	}
}

// About one run in eight has a false death. Guarantee 9 in docs/guarantees.md states that exception.
func TestACrowdWithoutCPUTimeOrUDPUsuallyKillsNobody(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	if n := testseed.Median(9, func(seed uint64) int { return falseDeathsInAStarvedCrowd(t, seed, LinkFault{NoUDP: true}) }); n > 0 {
		t.Errorf("%d false deaths in the median run", n)
	}
}

// Each node runs for a moment and is then throttled, as under a CPU quota. The longest stall counts as a pause.
func TestASilentHostIsNoticedAmongThrottledMembers(t *testing.T) {
	t.Parallel()
	const nodes, ms = 6, time.Millisecond
	for _, stall := range []time.Duration{300 * ms, 700 * ms, 1500 * ms} {
		c := formed(t, nodes, 1)
		for i := range nodes - 1 {
			c.Run(stall / 3)
			every(c, stall+time.Duration(10+i)*ms, func(int) {
				c.Pause(i)
				c.After(stall, func() { c.Resume(i) })
			})
		}
		c.Run(15 * time.Second)
		silence(t, c, nodes, 10*time.Second+25*stall)
	}
}

func TestWithoutUDPLargeMessagesHideNoSilentHost(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, nodes := range []int{5, 12} {
		c := onStreams(t, nodes, 1)
		overfill(c, 3, 30_000)
		c.Run(20 * time.Second)
		if n := c.Stats().Suspicions; n > 0 {
			t.Errorf("%d nodes: %d suspicions", nodes, n)
		}
		silence(t, c, nodes, 20*time.Second)
	}
}

func TestASmallGroupSeesAllAliveSoonAfterALongCut(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const few, nodes = 3, 30
	took := testseed.Median(5, func(seed uint64) time.Duration {
		c := formed(t, nodes, seed)
		c.CutBoth(span(0, few), span(few, nodes))
		c.Run(time.Duration(27+7*seed) * time.Second)
		c.Heal()
		return until(t, c, 30*time.Second, "full views", c.Full)
	})
	if took > 2*time.Second {
		t.Errorf("all views are full after %v", took)
	}
}

func TestDataPassesAPathWithoutUDPAndLargePackets(t *testing.T) {
	t.Parallel()
	all := span(0, 4)
	for name, prepare := range map[string]func() *Cluster{
		"idle": func() *Cluster { return formed(t, len(all), 1) },
		"with open connections": func() *Cluster {
			c := formed(t, len(all), 1)
			every(c, 200*time.Millisecond, func(n int) { call(c, n%len(all), 5000, 0) })
			c.Run(5 * time.Second)
			return c
		},
		"before the join": func() *Cluster {
			c := newCluster(t, Options{Nodes: len(all), Seed: 1})
			c.After(0, func() { c.StartAll(0) })
			return c
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := prepare()
			c.SetLinkFault(all, all, LinkFault{NoUDP: true, MTU: 1280})
			c.Run(time.Second)
			putAndConfirm(c, 1, "k", strings.Repeat("v", 20_000))
			until(t, c, 30*time.Second, "all show the write", showKey(c, all, "k"))
			c.Run(40 * time.Second)
			if n := c.Stats().FalseDeaths; n > 0 || !c.Full() {
				t.Errorf("%d false deaths; full views: %t", n, c.Full())
			}
		})
	}
}
