package sim

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/publishers"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
)

const (
	offerSize     = 256
	offerDeadline = 2 * time.Second
)

// offering is a cluster whose clients wait for Broadcast, and cancel it when their message is too old, as those of an agent do.
type offering struct {
	*Cluster
	timely []int // deliveries, by origin
}

func newOffering(t *testing.T, nodes int) *offering { return seededOffering(t, nodes, 1) }

func seededOffering(t *testing.T, nodes int, seed uint64) *offering {
	o := &offering{timely: make([]int, nodes)}
	o.Cluster = newCluster(t, Options{Nodes: nodes, Seed: seed, Observe: func(_ int, now time.Duration, e *core.Event) {
		if e.Kind == effect.MessageReceived && now-time.Duration(binary.BigEndian.Uint64(e.Value)) <= offerDeadline {
			origin, _ := o.Index(e.ID)
			o.timely[origin]++
		}
	}})
	o.StartAll(0)
	o.Run(15 * time.Second)
	return o
}

// offer lets some nodes take turns at a number of messages a second.
func (o *offering) offer(nodes []int, rate float64) {
	every(o.Cluster, time.Duration(float64(time.Second)/rate), func(n int) {
		i := nodes[n%len(nodes)]
		since, payload := o.Now(), make([]byte, offerSize)
		binary.BigEndian.PutUint64(payload, uint64(since))
		o.offerCall(i, &publishers.Call{
			Size:     offerSize,
			Publish:  func() { o.Step(i, &core.Publish{Topic: "t", Payload: payload}) },
			Canceled: func() bool { return o.Now()-since >= offerDeadline },
		})
	})
}

// goodput lets time pass, and returns how many messages of some origins have reached a member in time, in a second.
func (o *offering) goodput(origins []int, d time.Duration) float64 {
	clear(o.timely)
	o.Run(d)
	sum := 0
	for _, i := range origins {
		sum += o.timely[i]
	}
	return float64(sum) / float64(o.Len()-1) / d.Seconds()
}

// Clients offer three times what would fit a link without any headers, for longer than it takes to learn a delay.
func TestALastingOverloadLeavesMostOfALinkToMessages(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, c := range []struct {
		nodes, origins, kbit int
		least                float64
	}{{6, 6, 192, 0.5}, {12, 1, 1000, 0.6}, {12, 12, 384, 0.33}, {30, 5, 2000, 0.5}} {
		o, origins := newOffering(t, c.nodes), span(0, c.origins)
		o.ShareLink(span(0, c.nodes), Link{Bandwidth: c.kbit * 125, Queue: 500 * time.Millisecond})
		capacity := float64(c.kbit*125) / float64(offerSize*(c.nodes-1))
		o.offer(origins, 3*capacity)
		o.Run(30 * time.Second)
		shares := make([]float64, 3)
		for minute := range shares {
			shares[minute] = o.goodput(origins, time.Minute) / capacity
		}
		t.Logf("%+v: %.2f of the link, minute by minute", c, shares)
		slices.Sort(shares)
		if worst, median := shares[0], shares[1]; median < c.least || worst < 0.8*c.least || o.Stats().FalseDeaths > 0 {
			t.Errorf("%+v: %.2f of the link, %d false deaths", c, shares, o.Stats().FalseDeaths)
		}
	}
}

func TestABusyOriginLeavesTheOthersTheirShare(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	o, modest := newOffering(t, 6), span(1, 6)
	o.ShareLink(span(0, 6), Link{Bandwidth: 384 * 125, Queue: 500 * time.Millisecond})
	o.offer(modest, 5)
	o.offer([]int{0}, 200)
	o.Run(20 * time.Second)
	if got := o.goodput(modest, time.Minute); got < 4.75 {
		t.Errorf("%.1f of their 5 messages a second arrive in time", got)
	}
}

func TestMessagesSoonPassALongerRouteAtFullSpeed(t *testing.T) {
	t.Parallel()
	for _, trip := range []time.Duration{120 * time.Millisecond, 300 * time.Millisecond} {
		o := newOffering(t, 6)
		o.offer([]int{0}, 50)
		o.Run(5 * time.Second)
		o.SetNetwork(Network{Latency: trip / 2, Jitter: time.Millisecond})
		o.Run(7 * time.Second)
		if got := o.goodput([]int{0}, 3*time.Second); got < 45 {
			t.Errorf("a round trip of %v lets %.0f of 50 messages a second pass", trip, got)
		}
	}
}

// At first the link loses nine packets in ten, and the few acks are for pieces that were given up long before.
func TestASuddenFloodIsNoticed(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	rate := testseed.Median(9, func(seed uint64) float64 {
		c := formed(t, 6, seed)
		c.ShareLink(span(0, 6), Link{Bandwidth: 192 * 125, Queue: 500 * time.Millisecond})
		every(c, 10*time.Millisecond, func(n int) {
			if i := n % 5; !c.Machine(i).Outruns(c.nodes[i].clock.read(c.now)) {
				c.Step(i, &core.Publish{Topic: "t", Payload: make([]byte, 900)})
			}
		})
		c.Run(15 * time.Second)
		sent := trafficOf(c, time.Minute)
		if deaths := c.Stats().FalseDeaths; deaths > 0 {
			t.Errorf("seed %d: %d false deaths", seed, deaths)
		}
		return sent.bytes
	})
	if rate > 1.5*192*125 {
		t.Errorf("in the median run the link carries %.0f bytes a second", rate)
	}
}

func TestTheWindowOpensAgainDespiteJitterAndLoss(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	o, poor := newOffering(t, 8), Network{Latency: 20 * time.Millisecond, Jitter: 50 * time.Millisecond, Loss: 0.2}
	o.SetNetwork(poor)
	o.Run(time.Minute)
	o.offer([]int{0}, 50)
	for spike := range 3 {
		o.SetNetwork(Network{Latency: 500 * time.Millisecond, Loss: poor.Loss})
		o.Run(4 * time.Second)
		o.SetNetwork(poor)
		o.Run(30 * time.Second)
		if got := o.goodput([]int{0}, 10*time.Second); got < 45 {
			t.Errorf("after spike %d, %.0f of 50 messages a second pass", spike, got)
		}
	}
}

func TestQueriesKeepNoPublisherWaiting(t *testing.T) {
	t.Parallel()
	o := newOffering(t, 6)
	o.offer([]int{0}, 2)
	every(o.Cluster, 500*time.Millisecond, func(int) { o.Step(0, &core.Ask{Topic: "q", Timeout: 5 * time.Second}) })
	o.SetNetwork(Network{Latency: 250 * time.Millisecond, Jitter: 100 * time.Millisecond})
	o.Run(5 * time.Second)
	if got := o.goodput([]int{0}, 15*time.Second); got < 1.8 {
		t.Errorf("%.1f of 2 messages a second pass", got)
	}
}

// The client waits for each answer, and would write five times or more what the link carries.
func TestAWriterOfLargeValuesFollowsItsLink(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for seed := range uint64(4) {
		followLink(t, seed)
	}
}

func followLink(t *testing.T, seed uint64) {
	t.Helper()
	for name, limit := range map[string]func(*Cluster){
		"shared": func(c *Cluster) { c.ShareLink(span(0, 6), Link{Bandwidth: 80_000, Queue: 500 * time.Millisecond}) },
		"own":    func(c *Cluster) { c.SetLink(0, Link{Bandwidth: 32_000, Queue: 200 * time.Millisecond}) },
	} {
		c, writes := formed(t, 6, seed), 0
		limit(c)
		value := strings.Repeat("v", 20_000)
		for end := c.Now() + 2*time.Minute; c.Now() < end; c.Run(250 * time.Millisecond) {
			writes++
			confirmed(t, c, 0, fmt.Sprint("k", writes), value)
		}
		took := until(t, c, time.Minute, name+": all show the last write", func() bool {
			return !slices.ContainsFunc(span(0, 6), func(i int) bool { return shownAt(c, i, fmt.Sprint("k", writes)) != value })
		})
		t.Logf("%s: %d writes, the last after %v", name, writes, took)
	}
}

func TestALongerRouteWithLossSlowsNoMessageAndHidesNoSilentHost(t *testing.T) {
	t.Parallel()
	o := newOffering(t, 4)
	o.offer([]int{0}, 40)
	o.SetNetwork(Network{Latency: 200 * time.Millisecond, Jitter: 40 * time.Millisecond, Loss: 0.02})
	if got := o.goodput([]int{0}, 6*time.Second); got < 37 {
		t.Errorf("%.0f of 40 messages a second pass", got)
	}
	o.Pause(3)
	until(t, o.Cluster, 12*time.Second, "all list it as dead", func() bool { return o.All(member.Dead, 3) })
}

// Calls with deadlines offer three times what a link carries.
func TestAnAcceptedMessageArrives(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const bandwidth = 32_000
	for _, tt := range []struct {
		nodes, origins, size int
		noUDP                bool
	}{{2, 1, 256, false}, {5, 1, 256, false}, {2, 1, 256, true}, {4, 1, 256, true}, {4, 3, 256, true}, {2, 1, 20_000, false}, {4, 1, 80_000, false}} {
		share := testseed.Median(3, func(seed uint64) float64 {
			c, all := formed(t, tt.nodes, seed), span(0, tt.nodes)
			c.SetLinkFault(all, all, LinkFault{NoUDP: tt.noUDP})
			c.Run(20 * time.Second)
			c.ShareLink(all, Link{Bandwidth: bandwidth, Queue: 300 * time.Millisecond})
			bytes := tt.size * (tt.nodes - 1)
			stop := every(c, time.Duration(bytes)*time.Second/(3*bandwidth), func(n int) { call(c, n%tt.origins, tt.size, offerDeadline) })
			c.Run(90 * time.Second)
			stop()
			c.Run(time.Minute)
			s := c.Stats()
			if s.Delivered != s.Published*uint64(tt.nodes-1) || s.FalseDeaths > 0 {
				t.Errorf("%+v: %d messages make %d deliveries; %d false deaths", tt, s.Published, s.Delivered, s.FalseDeaths)
			}
			return float64(s.Published) * float64(bytes) / (90 * bandwidth)
		})
		t.Logf("%+v: the messages take %.2f of the link", tt, share)
		if share < 0.4 {
			t.Errorf("%+v: want at least 0.4 of the link", tt)
		}
	}
}

// call calls Broadcast as a driver does.
func call(c *Cluster, node, size int, timeout time.Duration) {
	c.offerCall(node, &publishers.Call{Size: size, Timeout: timeout, Publish: func() {
		c.Step(node, &core.Publish{Topic: "t", Payload: make([]byte, size), Insist: true})
	}})
}

// The narrow link needs minutes for the burst, and members keep a message for one.
func TestABurstOfLargeMessagesWaitsOnlyForANarrowLink(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const calls = 30
	for _, tt := range []struct {
		nodes, origins, size, bandwidth int
		within                          time.Duration
	}{{4, 1, 100_000, 0, 50 * time.Millisecond}, {4, 1, 100_000, 64_000, 4 * time.Minute}, {8, 3, 30_000, 64_000, 3 * time.Minute}} {
		c := formed(t, tt.nodes, 1)
		c.Run(10 * time.Second)
		c.ShareLink(span(0, tt.nodes), Link{Bandwidth: tt.bandwidth, Queue: 500 * time.Millisecond})
		for n := range calls {
			call(c, n%tt.origins, tt.size, 0)
		}
		if _, all := c.RunUntil(tt.within, tt.within/50, func() bool { return c.Stats().Delivered == uint64(calls*(tt.nodes-1)) }); !all {
			t.Errorf("%+v: %d messages make %d deliveries", tt, c.Stats().Published, c.Stats().Delivered)
		}
	}
}

// The link stays narrow, so no handshake is quick.
func TestUDPIsBlockedAfterAFloodOnANarrowLink(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for seed := range uint64(3) {
		c, all := formed(t, 5, seed), span(0, 5)
		c.Run(10 * time.Second)
		c.ShareLink(all, Link{Bandwidth: 62_500, Queue: 400 * time.Millisecond})
		stopLight := every(c, 200*time.Millisecond, func(int) { call(c, 1, 100, 20*time.Second) })
		stop := every(c, 5*time.Millisecond, func(int) { call(c, 0, 800, offerDeadline) })
		c.Run(20 * time.Second)
		stop()
		c.SetLinkFault(all, all, LinkFault{NoUDP: true})
		putAndConfirm(c, 2, "k", "v")
		took := until(t, c, time.Minute, "all show the write", func() bool {
			return !slices.ContainsFunc(all, func(i int) bool { return shownAt(c, i, "k") != "v" })
		})
		c.Run(80 * time.Second)
		stopLight()
		until(t, c, 70*time.Second, "all messages arrive", func() bool { return c.Stats().Delivered == 4*c.Stats().Published })
		if s := c.Stats(); took > 10*time.Second || s.Missed > 0 || s.FalseDeaths > 0 {
			t.Errorf("seed %d: the write takes %v; %d messages are missed; %d false deaths", seed, took, s.Missed, s.FalseDeaths)
		}
	}
}

func TestLargeMessagesDoNotWaitOnAWideLink(t *testing.T) {
	t.Parallel()
	c := formed(t, 3, 1)
	c.SetNetwork(Network{Latency: 75 * time.Millisecond})
	c.ShareLink(span(0, 3), Link{Bandwidth: 100 << 20})
	c.Run(time.Minute)
	for n := range uint64(30) {
		call(c, 0, 100_000, time.Millisecond)
		if c.Stats().Published != n+1 {
			t.Fatalf("call %d waits", n)
		}
		c.Run(30 * time.Millisecond)
	}
	until(t, c, 3*time.Second, "all arrive", func() bool { return c.Stats().Delivered == 60 })
}

// Each burst is accepted before the link narrows, and then needs it for longer than messages are usually kept.
func TestNoMessageExpiresOnItsWay(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for name, tt := range map[string]struct {
		nodes, origins, calls, size, bandwidth int
		noUDP                                  bool
	}{
		"one message":        {2, 1, 1, 800_000, 8000, false},
		"all at once":        {5, 5, 5, 200_000, 40_000, false},
		"small messages":     {5, 3, 1500, 800, 40_000, false},
		"without UDP":        {2, 1, 20, 100_000, 20_000, true},
		"the narrowest link": {2, 1, 30, 50_000, 4000, true},
	} {
		c, all := formed(t, tt.nodes, 1), span(0, tt.nodes)
		c.SetLinkFault(all, all, LinkFault{NoUDP: tt.noUDP})
		c.Run(20 * time.Second)
		for n := range tt.calls {
			call(c, n%tt.origins, tt.size, 0)
		}
		c.ShareLink(all, Link{Bandwidth: tt.bandwidth, Queue: 400 * time.Millisecond})
		want := uint64(tt.calls * (tt.nodes - 1))
		ideal := time.Duration(int(want)*tt.size/tt.bandwidth) * time.Second
		if _, ok := c.RunUntil(max(6*time.Minute, ideal*8/5), time.Second, func() bool { return c.Stats().Delivered == want }); !ok {
			t.Errorf("%s: %d of %d deliveries, %d missed", name, c.Stats().Delivered, want, c.Stats().Missed)
		}
	}
}

func TestCallsThatWaitAreNotAllAcceptedWhenUDPIsBlocked(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	accepted := testseed.Median(3, func(seed uint64) uint64 {
		c, all := formed(t, 5, seed), span(0, 5)
		c.Run(10 * time.Second)
		c.ShareLink(all, Link{Bandwidth: 62_500, Queue: 400 * time.Millisecond})
		stop := every(c, 16*time.Millisecond, func(int) { call(c, 0, 800, 20*time.Second) })
		c.Run(25 * time.Second)
		stop()
		before := c.Stats().Published
		c.SetLinkFault(all, all, LinkFault{NoUDP: true})
		c.Run(20 * time.Second)
		accepted := c.Stats().Published - before
		until(t, c, time.Minute, "all arrive", func() bool { return c.Stats().Delivered == 4*c.Stats().Published })
		return accepted
	})
	const fit = 20 * 62_500 / (4 * 800)
	if accepted > fit*3/2 { // up to 1,024 calls were waiting
		t.Errorf("%d calls are accepted, and the link carries %d", accepted, fit)
	}
}

// frameLoss loses the frames to node 1 while it is set.
type frameLoss bool

func (f *frameLoss) Meddle(_, to int, p *core.Packet) Fate {
	return Fate{Lost: bool(*f) && to == 1 && p.Lane == core.Stream}
}

func TestABurstOutlastsTheLossOfItsFirstFrames(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	loss := new(frameLoss)
	c := newCluster(t, Options{Nodes: 2, Seed: 14, Meddle: loss})
	c.StartAll(0)
	c.Run(30 * time.Second)
	c.ShareLink(span(0, 2), Link{Bandwidth: 20_000, Queue: 400 * time.Millisecond})
	*loss = true
	for range 75 {
		call(c, 0, 20_000, 0)
	}
	c.Run(10 * time.Millisecond)
	*loss = false
	until(t, c, 4*time.Minute, "all arrive", func() bool { return c.Stats().Delivered == 75 })
}

func TestALostChunkIsSoonRepeatedWithoutUDP(t *testing.T) {
	t.Parallel()
	loss, both := new(frameLoss), span(0, 2)
	c := newCluster(t, Options{Nodes: 2, Seed: 1, Meddle: loss})
	c.StartAll(0)
	c.SetLinkFault(both, both, LinkFault{NoUDP: true})
	c.Run(30 * time.Second)
	*loss = true
	call(c, 0, 10_000, 0)
	c.Run(10 * time.Millisecond)
	*loss = false
	until(t, c, 3*time.Second, "it arrives", func() bool { return c.Stats().Delivered == 1 })
}

func TestALostChunkIsRepairedWhileAnOverloadLasts(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	loss, got := new(frameLoss), 0
	c := newCluster(t, Options{Nodes: 3, Seed: 1, Meddle: loss, Observe: func(_ int, _ time.Duration, e *core.Event) {
		if e.Kind == effect.MessageReceived && e.Key == "large" {
			got++
		}
	}})
	c.StartAll(0)
	c.Run(15 * time.Second)
	c.ShareLink(span(0, 3), Link{Bandwidth: 16_000, Queue: 500 * time.Millisecond})
	every(c, 30*time.Millisecond, func(n int) { call(c, n%2*2, 800, offerDeadline) })
	c.Run(20 * time.Second)
	*loss = true
	c.Step(0, &core.Publish{Topic: "large", Payload: make([]byte, 30_000), Insist: true})
	c.Run(5 * time.Second)
	*loss = false
	until(t, c, 3*time.Minute, "both have the message", func() bool { return got == 2 })
}

func TestASilentHostIsNoticedBehindABacklogOfLargeMessages(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for seed := range uint64(3) {
		c := formed(t, 5, seed)
		c.Run(10 * time.Second)
		c.ShareLink(span(0, 5), Link{Bandwidth: 64_000, Queue: 500 * time.Millisecond})
		every(c, 80*time.Millisecond, func(n int) { call(c, n%3, 4000, offerDeadline) })
		c.Run(6 * time.Second)
		c.Pause(4)
		until(t, c, 15*time.Second, "all list it as dead", func() bool { return c.All(member.Dead, 4) })
	}
}

func TestBroadcastOfASimulatedNodeWaitsForAFullLink(t *testing.T) {
	t.Parallel()
	lab, waited := New(t, Options{Nodes: 3, Seed: 1}), time.Duration(0)
	lab.cluster.ShareLink(span(0, 3), Link{Bandwidth: 32_000, Queue: 300 * time.Millisecond})
	for range 300 {
		began := lab.Now()
		if _, err := lab.Node(0).Broadcast(t.Context(), Message{Topic: "t", Payload: make([]byte, 800)}); err != nil {
			t.Fatal(err)
		}
		waited += lab.Now() - began
		lab.Advance(15 * time.Millisecond)
	}
	if waited < time.Second {
		t.Errorf("the calls have waited for %v", waited)
	}
	lab.AdvanceUntil(time.Minute, "all messages", func() bool { return lab.Stats().Delivered == 600 })
}

func TestASurgeLetsADatagramOfMessagesPassHoweverTheCallsAreSpaced(t *testing.T) {
	t.Parallel()
	c := formed(t, 4, 1)
	c.Run(20 * time.Second)
	c.SetNetwork(Network{Latency: time.Second})
	until(t, c, time.Minute, "a fallback", func() bool { return c.Machine(0).Congestion(c.nodes[0].clock.read(c.now)).Fallbacks > 0 })
	for range 30 {
		call(c, 0, 1, 0)
		c.Run(time.Millisecond)
	}
	if got := c.Stats().Published; got < 10 || got == 30 {
		t.Errorf("%d of 30 messages are accepted at once", got)
	}
}

func TestHeavyLossWithJitterIsNoOverload(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	slowed := 0
	for seed := range uint64(10) {
		o, origins := seededOffering(t, 5, seed), span(0, 3)
		o.SetNetwork(Network{Latency: 15 * time.Millisecond})
		o.Run(40 * time.Second)
		o.SetNetwork(Network{Latency: 15 * time.Millisecond, Jitter: 25 * time.Millisecond, Loss: 0.42})
		o.offer(origins, 120)
		if got := o.goodput(origins, 20*time.Second); got < 110 {
			slowed++
			t.Logf("seed %d: %.0f of 120 messages a second pass", seed, got)
		}
	}
	if slowed > 2 {
		t.Errorf("%d of 10 runs are slowed down", slowed)
	}
}

// Each sender loses only a few pieces a second, and the queue has stopped growing before it has three samples.
func TestALoadJustAboveTheCapacityOfADeepQueueIsSlowedDown(t *testing.T) {
	t.Parallel()
	for _, rate := range []float64{10, 10.5, 11, 11.5, 12, 13} {
		o, origins := newOffering(t, 6), span(0, 6)
		o.ShareLink(origins, Link{Bandwidth: 192 * 125, Queue: 600 * time.Millisecond})
		o.offer(origins, rate)
		o.Run(10 * time.Second)
		if got := o.goodput(origins, 10*time.Second); got < 8 {
			t.Errorf("%.1f of %v messages a second arrive in time", got, rate)
		}
	}
}

func TestAStuckMessageHoldsBackNoOtherOnAnIdleLink(t *testing.T) {
	t.Parallel()
	loss := new(frameLoss)
	c := newCluster(t, Options{Nodes: 2, Seed: 1, Meddle: loss})
	c.StartAll(0)
	c.Run(30 * time.Second)
	*loss = true
	call(c, 0, 500_000, 0)
	c.Run(2100 * time.Millisecond)
	accepted := false
	c.offerCall(0, &publishers.Call{Size: 500_000, Publish: func() { accepted = true }})
	if !accepted || c.Stats().Delivered > 0 {
		t.Errorf("accepted: %t, after %d deliveries", accepted, c.Stats().Delivered)
	}
}
