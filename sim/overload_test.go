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

// every calls f with a growing number at a steady pace, until the returned function is called.
func every(c *Cluster, pause time.Duration, f func(n int)) (stop func()) {
	n, on := 0, true
	var next func()
	next = func() {
		if on {
			f(n)
			n++
			c.After(pause, next)
		}
	}
	c.After(0, next)
	return func() { on = false }
}

// putAndConfirm writes as an agent does.
func putAndConfirm(c *Cluster, node int, key, value string) {
	if !c.Paused(node) {
		c.Step(node, &core.Write{Change: facts.Change{Key: key, Value: value}})
		c.Step(node, new(core.Confirm))
	}
}

// traffic is what the nodes send in a second.
type traffic struct {
	packets, bytes, connections float64
	cores                       float64
}

// trafficOf lets time pass.
func trafficOf(c *Cluster, d time.Duration) traffic {
	a := c.Stats()
	c.Run(d)
	b := c.Stats()
	packets, connections := b.Packets+b.Frames-a.Packets-a.Frames, b.Connections-a.Connections
	bytes := b.Bytes + b.FrameBytes - a.Bytes - a.FrameBytes + segmentHead*packets + 2*handshakeBytes*connections
	return traffic{float64(packets) / d.Seconds(), float64(bytes) / d.Seconds(), float64(connections) / d.Seconds(), (b.CPU - a.CPU).Seconds() / d.Seconds()}
}

func (tr traffic) String() string {
	return fmt.Sprintf("%.0f packets, %.0f kbit, %.1f connections, %.2f cores", tr.packets, tr.bytes/125, tr.connections, tr.cores)
}

func pauseNodes(c *Cluster, nodes []int, d time.Duration) {
	for _, i := range nodes {
		c.Pause(i)
		c.After(d, func() { c.Resume(i) })
	}
}

// Twelve nodes use a third of the link that they share. Then all stand still for two seconds, or another program fills the link.
func TestASharedLinkCalmsDown(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	all := span(0, 12)
	link := Link{Bandwidth: 256_000 / 8, Queue: 2 * time.Second}
	for name, trouble := range map[string]func(*Cluster){
		"pause": func(c *Cluster) {
			pauseNodes(c, all, 2*time.Second)
			c.Run(2 * time.Second)
		},
		"full": func(c *Cluster) {
			stop := every(c, 10*time.Millisecond, func(int) { c.net.transmit(c.now, 0, 1, 400, false) })
			c.Run(10 * time.Second)
			stop()
		},
	} {
		times := testseed.Median(5, func(seed uint64) float64 {
			c := formed(t, len(all), seed)
			every(c, time.Second/3, func(n int) { putAndConfirm(c, n%12, fmt.Sprint("k", n%12), fmt.Sprint(n)) })
			c.Run(10 * time.Second)
			before := trafficOf(c, 30*time.Second) // with a round of cleanup
			c.ShareLink(all, link)
			trouble(c)
			during, after := trafficOf(c, 10*time.Second), trafficOf(c, 30*time.Second)
			t.Logf("%s, seed %d: %v before, %v in the next 10 s, then %v", name, seed, before, during, after)
			if c.Stats().FalseDeaths > 0 {
				t.Errorf("%s, seed %d: %d false deaths", name, seed, c.Stats().FalseDeaths)
			}
			putAndConfirm(c, 0, "last", "1")
			until(t, c, time.Second, "all show a new write", func() bool {
				return !slices.ContainsFunc(all, func(i int) bool { return shownAt(c, i, "last") != "1" })
			})
			return after.bytes / before.bytes
		})
		if times > 1.5 {
			t.Errorf("%s: %.1f times the bytes", name, times)
		}
	}
}

// Idle nodes need a quarter of the processors that they share, and stand still for three seconds.
func TestSharedProcessorsCalmDown(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const nodes = 1000
	c, all := formed(t, nodes, 1), span(0, nodes)
	c.Run(40 * time.Second)
	c.ShareCPU(all, CPU{Cores: float64(nodes) / 500})
	before := trafficOf(c, 5*time.Second)
	pauseNodes(c, all, 3*time.Second)
	c.Run(3 * time.Second)
	during, after := trafficOf(c, 10*time.Second), trafficOf(c, 5*time.Second)
	t.Logf("%v before, %v in the next 10 s, then %v", before, during, after)
	if after.cores > 1.5*before.cores || c.Stats().FalseDeaths > 0 || !c.Full() {
		t.Errorf("%.1f times the CPU time, %d false deaths, full views: %v", after.cores/before.cores, c.Stats().FalseDeaths, c.Full())
	}
}

// throttle lets a node run for a part of each period, as a CPU quota does.
func throttle(c *Cluster, node int, runs, period time.Duration) (stop func()) {
	return every(c, period, func(int) { pauseNodes(c, []int{node}, period-runs) })
}

func TestASlowMemberCostsTheOthersFewPackets(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, nodes := range []int{12, 60} { // without and with delegates
		growth := testseed.Median(3, func(seed uint64) float64 {
			c, slow := formed(t, nodes, seed), nodes-1
			every(c, 190*time.Millisecond, func(n int) { putAndConfirm(c, n%11, fmt.Sprint("k", n%11), fmt.Sprint(n)) })
			c.Run(10 * time.Second)
			before := trafficOf(c, 20*time.Second)
			throttle(c, slow, 50*time.Millisecond, 500*time.Millisecond)
			c.Run(30 * time.Second) // each writer has to find out for itself
			during := trafficOf(c, 20*time.Second)
			t.Logf("%d nodes: %v before, then %v", nodes, before, during)
			if !c.All(member.Alive, slow) {
				t.Errorf("%d nodes: the slow member is not listed as alive", nodes)
			}
			return during.packets / before.packets
		})
		if growth > 1.3 { // runs vary from 1.05 to 1.25
			t.Errorf("%d nodes send %.2f times the packets", nodes, growth)
		}
	}
}

func TestAMemberThatKeepsHoldingWritesUpIsNamedUntilItIsPrompt(t *testing.T) {
	t.Parallel()
	c := formed(t, 5, 1)
	batch := func() (waited time.Duration, named int) {
		for i := range 100 {
			took, lacking := confirmed(t, c, 1, fmt.Sprint("k", i), c.Now().String())
			waited += took
			if slices.Equal(lacking, []int{4}) {
				named++
			}
			c.Run(15 * time.Millisecond)
		}
		return waited, named
	}
	stop := throttle(c, 4, 10*time.Millisecond, 300*time.Millisecond)
	if waited, named := batch(); waited > 3*time.Second || named < 80 {
		t.Errorf("100 writes have waited for %v, and %d name the slow member", waited, named)
	}
	c.Run(5 * time.Second)
	if waited, _ := batch(); waited > 300*time.Millisecond {
		t.Errorf("after a break, 100 writes have waited for %v", waited)
	}
	stop()
	c.Run(15 * time.Second)
	batch()
	if _, named := batch(); named > 0 {
		t.Errorf("%d writes name a member that is prompt", named)
	}
}

// The writer meets each stall at the same point, so its round trips are as steady as those of a long route.
func TestASteadyWriterFindsACPUQuotaInAnyPhase(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	for seed := range uint64(30) {
		c, waited := formed(t, 5, seed), time.Duration(0)
		throttle(c, 4, 10*time.Millisecond, 100*time.Millisecond)
		for i := range 100 {
			took, _ := confirmed(t, c, 1, "k", fmt.Sprint(i))
			waited += took
			c.Run(15 * time.Millisecond)
		}
		if waited > 2*time.Second {
			t.Errorf("seed %d: 100 writes have waited for %v", seed, waited)
		}
	}
}

func TestWritesWaitForShortPausesAndNotForACPUQuota(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	const ms, writes = time.Millisecond, 600
	for name, tt := range map[string]struct {
		runs, period, gap time.Duration
		leftOut           bool
	}{
		"garbage collections":      {1800 * ms, 2000 * ms, 15 * ms, false},
		"the same, and few writes": {800 * ms, 1000 * ms, 700 * ms, false},
		"a tenth of a CPU":         {10 * ms, 100 * ms, 15 * ms, true},
	} {
		c, named, waited := formed(t, 5, 1), 0, time.Duration(0)
		throttle(c, 4, tt.runs, tt.period)
		for i := range writes {
			took, lacking := confirmed(t, c, 1, "k", fmt.Sprint(i))
			named, waited = named+len(lacking), waited+took
			c.Run(tt.gap)
		}
		if (named > 0) != tt.leftOut || waited > writes*tt.gap/3 {
			t.Errorf("%s: %d writes have waited for %v, and %d name a member", name, writes, waited, named)
		}
	}
}

// A client replaces one key of its node's metadata a thousand times a second.
func TestOfMetadataOnlyTheNewestTravels(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const bandwidth = 2_000_000 / 8
	c := formed(t, 8, 1)
	c.ShareLink(span(0, 8), Link{Bandwidth: bandwidth, Queue: 250 * time.Millisecond})
	last := ""
	stop := every(c, time.Millisecond, func(n int) {
		last = fmt.Sprint(n, strings.Repeat("v", 400))
		c.Step(1, &core.Put{Key: "busy", Value: []byte(last)})
	})
	c.Run(4 * time.Second)
	if sent := trafficOf(c, 6*time.Second); sent.bytes > bandwidth {
		t.Errorf("the nodes send %v", sent)
	}
	allHave := func(owner int, key, value string) func() bool {
		return func() bool {
			return !slices.ContainsFunc(span(0, 8), func(i int) bool {
				got, _ := c.Machine(i).Meta(c.ID(owner), key)
				return string(got) != value
			})
		}
	}
	c.Step(3, &core.Put{Key: "other", Value: []byte("v")})
	until(t, c, 200*time.Millisecond, "a write of another member", allHave(3, "other", "v"))
	stop()
	until(t, c, 200*time.Millisecond, "the last write of the busy one", allHave(1, "busy", last))
}

// A writer offers up to three times what the link carries, and waits when it is told to.
func TestDeliveriesStayAtTheirPeakUnderOverload(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const nodes, bandwidth, capacity = 12, 1_000_000 / 8, 30 // messages a second, each in packets of its own
	peak := 0.0
	for _, rate := range []int{capacity / 2, capacity, 3 * capacity, 30 * capacity} {
		c := formed(t, nodes, 1)
		c.ShareLink(span(0, nodes), Link{Bandwidth: bandwidth, Queue: 500 * time.Millisecond})
		before := trafficOf(c, 10*time.Second)
		stop := every(c, time.Second/time.Duration(rate), func(n int) {
			if !c.Machine(n % 3).Outruns(c.nodes[n%3].clock.read(c.now)) {
				c.Step(n%3, &core.Publish{Topic: "t", Payload: make([]byte, 200)})
			}
		})
		c.Run(10 * time.Second)
		delivered := c.Stats().Delivered
		sent := trafficOf(c, 20*time.Second)
		useful := float64(c.Stats().Delivered-delivered) / 20 / (nodes - 1)
		stop()
		took, ok := c.RunUntil(5*time.Minute, time.Second, func() bool { return c.Stats().Delivered == c.Stats().Published*(nodes-1) })
		c.Run(10 * time.Second)
		after := trafficOf(c, 10*time.Second)
		t.Logf("%d messages a second: %.0f arrive, with %v; the rest after %v; then %v", rate, useful, sent, took, after)
		if peak = max(peak, useful); useful < 0.9*peak || sent.bytes > 1.2*bandwidth {
			t.Errorf("%d messages a second: %.0f arrive, at the peak %.0f; the nodes send %v", rate, useful, peak, sent)
		}
		if s := c.Stats(); !ok || s.FalseDeaths > 0 || after.packets > 1.5*before.packets {
			t.Errorf("%d messages a second: %d are missed, %d false deaths, afterwards %v", rate, s.Missed, s.FalseDeaths, after)
		}
	}
}

// Loss is no overload: nobody falls back, and no member is taken for slow.
func TestLossIsRepairedAtFullSpeed(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	setbacks := testseed.Median(7, func(seed uint64) (setbacks int) {
		c := formed(t, 5, seed)
		lossy := DefaultNetwork()
		lossy.Loss = 0.2
		c.SetNetwork(lossy)
		for i := range 200 {
			if took, lacking := confirmed(t, c, 1, "k", fmt.Sprint(i)); lacking != nil {
				setbacks++
				t.Logf("seed %d, write %d: %v are lacking after %v", seed, i, lacking, took)
			}
			c.Run(100 * time.Millisecond)
		}
		for i := range c.Len() {
			s := c.Machine(i).Congestion(c.nodes[i].clock.read(c.now))
			if s.Fallbacks > 0 {
				t.Errorf("seed %d, n%d: %+v", seed, i, s)
			}
			if s.Refused > 0 {
				setbacks++
			}
		}
		return setbacks
	})
	if setbacks > 0 {
		t.Errorf("%d writes got a warning, or nodes ran out of budget", setbacks)
	}
}

// Idle nodes share processors, which become too slow for some seconds, as during a garbage collection. No node is
// paused, so only the waits of its packets tell it that the others are not to blame.
func TestABusyMomentOfSharedProcessorsCostsLittle(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const nodes = 100
	c, all := formed(t, nodes, 1), span(0, nodes)
	c.Run(40 * time.Second)
	c.ShareCPU(all, CPU{Cores: 0.2})
	before := trafficOf(c, 5*time.Second)
	c.ShareCPU(all, CPU{Cores: 0.12})
	during := trafficOf(c, 5*time.Second)
	c.ShareCPU(all, CPU{Cores: 0.2})
	c.Run(2 * time.Second)
	after := trafficOf(c, 5*time.Second)
	t.Logf("%v before, %v during, then %v", before, during, after)
	if during.packets > 3*before.packets || during.connections > 1 || after.cores > 1.5*before.cores || c.Stats().FalseDeaths > 0 {
		t.Errorf("%v before, %v during, then %v", before, during, after)
	}
}

// The first late answers are much quicker than all later ones.
func TestACrashIsNoticedAfterADelayHasGrownForGood(t *testing.T) {
	t.Parallel()
	c := formed(t, 6, 1)
	c.Run(20 * time.Second)
	c.SetNetwork(Network{Latency: 75 * time.Millisecond, Jitter: time.Millisecond})
	c.Run(5 * time.Second)
	c.SetNetwork(Network{Latency: 300 * time.Millisecond, Jitter: time.Millisecond})
	c.Run(2 * time.Minute)
	c.Pause(5)
	until(t, c, 15*time.Second, "all list it as dead", func() bool { return c.All(member.Dead, 5) })
}

// A queue excuses silence, but not a host that refuses connections.
func TestACrashIsNoticedWhileAQueueStands(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	for _, nodes := range []int{3, 12} {
		for _, trip := range []time.Duration{200 * time.Millisecond, 500 * time.Millisecond, time.Second, 2 * time.Second} {
			for seed := range uint64(3) {
				c := behindQueue(t, nodes, seed, trip)
				c.Kill(0)
				until(t, c, 5*time.Second+10*trip, "all list it as dead", func() bool { return c.All(member.Dead, 0) })
			}
		}
	}
}

// Their suspicions would need more CPU time than the nodes have afterwards.
func TestNodesWithoutCPUTimeForTheirProbesAccuseNobody(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	c, all := formed(t, 100, 1), span(0, 100)
	c.ShareCPU(all, CPU{Cores: 0.04})
	c.Run(25 * time.Second)
	c.ShareCPU(all, CPU{Cores: 0.2})
	c.Run(30 * time.Second)
	if after := trafficOf(c, 10*time.Second); after.cores > 0.075 || c.Stats().Suspicions > 0 {
		t.Errorf("%d suspicions, and afterwards %v", c.Stats().Suspicions, after)
	}
	c.Pause(99)
	until(t, c, time.Minute, "a silent host is dead", func() bool { return c.StateOf(0, 99) == member.Dead })
}

// A firewall refuses at once, while the answers of its member wait. Behind the longest queue that one is also busy.
func TestAMemberBehindAFirewallAndAQueueStaysAlive(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	for _, trip := range []time.Duration{200 * time.Millisecond, 500 * time.Millisecond, time.Second, 2 * time.Second} {
		for seed := range uint64(8) {
			c := behindQueue(t, 6+6*int(seed/6), seed, trip)
			c.SetLinkFault(span(1, c.Len()), []int{0}, LinkFault{TCP: TCPRefused})
			if trip == 2*time.Second {
				throttle(c, 0, time.Second, 3*time.Second)
			}
			if c.Run(30 * time.Second); c.Stats().Deaths > 0 {
				t.Errorf("a round trip of %v, seed %d: %d deaths", trip, seed, c.Stats().Deaths)
			}
		}
	}
}

// A firewall may react to a flood in this way.
func TestBlockedUDPIsFoundRightAfterAnOverload(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	all := span(0, 8)
	for name, senders := range map[string][]int{"all": all, "one": {1}} {
		for seed := range uint64(4) {
			c := behindQueue(t, len(all), seed, 600*time.Millisecond)
			c.SetNetwork(DefaultNetwork())
			c.Run(time.Duration(seed) * time.Second)
			c.SetLinkFault(senders, all, LinkFault{NoUDP: true})
			putAndConfirm(c, 1, "k", "1")
			until(t, c, 5*time.Second, name+": all show a write", func() bool {
				if !c.All(member.Alive, all...) {
					t.Fatalf("%s, seed %d: a member is suspected", name, seed)
				}
				return !slices.ContainsFunc(all, func(i int) bool { return shownAt(c, i, "k") != "1" })
			})
		}
	}
}

// behindQueue returns a cluster whose round trips have lately become long.
func behindQueue(t *testing.T, nodes int, seed uint64, trip time.Duration) *Cluster {
	c, network := formed(t, nodes, seed), DefaultNetwork()
	c.Run(20 * time.Second)
	network.Refuse, network.Latency = true, trip/2
	c.SetNetwork(network)
	c.Run(6 * time.Second)
	return c
}

// Many answers are late, and others are not.
func TestJitterIsNoOverload(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	const nodes, rate, seconds = 6, 50, 20
	for _, jitter := range []time.Duration{250 * time.Millisecond, 500 * time.Millisecond} {
		c := formed(t, nodes, 1)
		c.SetNetwork(Network{Latency: 20 * time.Millisecond, Jitter: jitter, Loss: 0.01})
		c.Run(time.Minute)
		every(c, time.Second/rate, func(int) {
			if !c.Machine(0).Outruns(c.nodes[0].clock.read(c.now)) {
				c.Step(0, &core.Publish{Topic: "t", Payload: make([]byte, 200)})
			}
		})
		c.Run(seconds * time.Second)
		before := c.Stats().Published
		c.Run(seconds * time.Second)
		if got := (c.Stats().Published - before) / seconds; got < rate*9/10 {
			t.Errorf("a jitter of %v lets %d of %d messages a second pass", jitter, got, rate)
		}
	}
}

// To go on without it would spare no other member.
func TestAWriterWaitsForItsOnlyPeer(t *testing.T) {
	t.Parallel()
	c := formed(t, 2, 1)
	throttle(c, 1, 300*time.Millisecond, 500*time.Millisecond)
	for i := range 200 {
		if took, lacking := confirmed(t, c, 0, "k", fmt.Sprint(i)); lacking != nil {
			t.Fatalf("write %d: %v are lacking after %v", i, lacking, took)
		}
		c.Run(20 * time.Millisecond)
	}
}

// Each probe then needs a connection, which costs more than the income of a period.
func TestAClusterWithoutUDPSuspectsNobody(t *testing.T) {
	t.Parallel()
	c, all := formed(t, 12, 1), span(0, 12)
	c.SetLinkFault(all, all, LinkFault{NoUDP: true})
	c.Run(30 * time.Second)
	before := c.Stats().Suspicions
	c.Run(3 * time.Minute)
	if got := c.Stats().Suspicions - before; got > 0 {
		t.Errorf("%d suspicions", got)
	}
}

// A pause must not keep nodes from the connections that get around blocked UDP.
func TestUDPIsBlockedDuringAPause(t *testing.T) {
	t.Parallel()
	for _, blocked := range []int{1, 6} {
		for seed := range uint64(4) {
			c, all := formed(t, 6, seed), span(0, 6)
			c.Run(20 * time.Second)
			pauseNodes(c, all, 3*time.Second)
			c.SetLinkFault(all, all[6-blocked:], LinkFault{NoUDP: true})
			c.SetLinkFault(all[6-blocked:], all, LinkFault{NoUDP: true})
			c.Run(3*time.Second + time.Millisecond)
			putAndConfirm(c, 0, "k", "v")
			until(t, c, 3*time.Second, "all show the write", func() bool {
				return !slices.ContainsFunc(all, func(i int) bool { return shownAt(c, i, "k") != "v" })
			})
			if c.Run(20 * time.Second); c.Stats().Suspicions > 0 {
				t.Errorf("seed %d, %d blocked: %d suspicions", seed, blocked, c.Stats().Suspicions)
			}
		}
	}
}
