package sim_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
)

// traffic counts the bytes that node 0 sends, and those between three zones, to which nodes belong in turn.
type traffic struct{ first, crossing int }

func (c *traffic) Meddle(from, to int, p *core.Packet) sim.Fate {
	size := len(p.Payload) + len(p.Tail)
	if from == 0 {
		c.first += size
	}
	if from%3 != to%3 {
		c.crossing += size
	}
	return sim.Fate{}
}

func TestConnectionsShareALinkEvenly(t *testing.T) {
	t.Parallel()
	const size, bandwidth = 1 << 20, 1_250_000
	lab := sim.New(t, sim.Options{Nodes: 4, Seed: 1, Timing: core.WAN()})
	lab.SetLink(0, sim.Link{Bandwidth: bandwidth})
	lab.SetLink(3, sim.Link{Bandwidth: bandwidth / 10})
	began, took := lab.Now(), make([]float64, 4)
	for i := 1; i < 4; i++ {
		lab.Node(i).OnMessage(func(sim.Message) { took[i] = (lab.Now() - began).Seconds() * bandwidth / size })
		lab.Node(0).Tell(t.Context(), lab.Node(i).ID(), "t", make([]byte, size), nil)
	}
	lab.Advance(time.Minute)
	// The slow receiver takes a tenth of the link, and the others halve the rest. Headers add 5 %.
	for i, want := range []float64{0, 1.05 / 0.45, 1.05 / 0.45, 10.5} {
		if took[i] < want*0.9 || took[i] > want*1.1 {
			t.Errorf("node %d has it after %.2f times one copy, want %.2f", i, took[i], want)
		}
	}
}

// uploads counts the bytes that each node sends.
type uploads []int

func (u uploads) Meddle(from, _ int, p *core.Packet) sim.Fate {
	u[from] += len(p.Payload) + len(p.Tail)
	return sim.Fate{}
}

func TestAllMembersPassOnEqualSharesOfALargeBroadcast(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	const nodes, size = 31, 1_950_000 // two chunks for each helper
	sent := make(uploads, nodes)
	lab := sim.New(t, sim.Options{Nodes: nodes, Seed: 1, Meddle: sent, Timing: core.WAN(), Network: sim.Network{Latency: 5 * time.Millisecond}})
	lab.Advance(time.Minute)
	clear(sent)
	must(t, lab.Node(0).Publish(t.Context(), sim.Message{Topic: "block", Payload: make([]byte, size)}))
	lab.Advance(10 * time.Second)
	for i, bytes := range sent {
		if copies := float64(bytes) / size; copies < 0.9 || copies > 1.1 {
			t.Errorf("node %d has sent %.2f copies", i, copies)
		}
	}
}

func TestALargeBroadcastRunsAtTheSpeedOfTheLinks(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const nodes, size, bandwidth = 16, 4 << 20, 2_500_000
	for last, most := range map[string]struct{ times, copies float64 }{"well": {1.6, 1.1}, "dead": {3, 1.3}, "slow": {3, 2}} {
		t.Run(last, func(t *testing.T) {
			var sent traffic
			lab := sim.New(t, sim.Options{Nodes: nodes, Seed: 1, Meddle: &sent, Timing: core.WAN(), Network: sim.Network{Latency: 5 * time.Millisecond}})
			got := 0
			for i := range nodes - 1 {
				lab.Node(i).OnMessage(func(sim.Message) { got++ })
				lab.SetLink(i, sim.Link{Bandwidth: bandwidth})
			}
			lab.SetLink(nodes-1, sim.Link{Bandwidth: bandwidth})
			lab.Advance(time.Minute)
			switch sent = (traffic{}); last {
			case "slow":
				lab.SetLink(nodes-1, sim.Link{Bandwidth: bandwidth / 10})
			case "dead":
				lab.Kill(nodes - 1)
			}
			must(t, lab.Node(0).Publish(t.Context(), sim.Message{Topic: "block", Payload: make([]byte, size)}))
			took := lab.AdvanceUntil(time.Minute, "the others have it", func() bool { return got == nodes-1 })
			lab.Advance(30 * time.Second)
			if times, copies := took.Seconds()*bandwidth/size, float64(sent.first)/size; times > most.times || copies > most.copies {
				t.Errorf("%.2f times the time of one copy, and %.2f copies from the sender; want at most %v", times, copies, most)
			}
		})
	}
}

// inZones gives the nodes their zones in turn.
func inZones(t testing.TB, lab *sim.Lab, zones int) {
	for i := range lab.Len() {
		must(t, lab.Node(i).SetMeta(t.Context(), "zone", []byte(strconv.Itoa(i%zones))))
	}
	lab.Advance(20 * time.Second)
}

func TestTheSenderIsNoBottleneckOnSlowLinksOrInSmallZones(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, c := range []struct {
		nodes, zones, size, mbit int
		times, copies            float64
	}{
		{16, 1, 4 << 20, 4, 1.6, 1.1},
		{16, 1, 1 << 20, 2, 3, 2},
		{9, 3, 4 << 20, 20, 2, 1.1},
		{30, 24, 4 << 20, 20, 2.5, 1.1},
		{30, 1, 30_000, 10, 15, 3.5}, // a single chunk, which goes down a tree
	} {
		var sent traffic
		lab := sim.New(t, sim.Options{Nodes: c.nodes, Seed: 1, Meddle: &sent, Timing: core.WAN(), Network: sim.Network{Latency: 5 * time.Millisecond}})
		inZones(t, lab, c.zones)
		got, bandwidth := 0, c.mbit*125_000
		for i := range c.nodes {
			lab.Node(i).OnMessage(func(m sim.Message) { got += len(m.Payload) / c.size })
			lab.SetLink(i, sim.Link{Bandwidth: bandwidth})
		}
		sent = traffic{}
		must(t, lab.Node(0).Publish(t.Context(), sim.Message{Topic: "block", Payload: make([]byte, c.size)}))
		took := lab.AdvanceUntil(time.Minute, "all have it", func() bool { return got == c.nodes })
		lab.Advance(5 * time.Second)
		if times, copies := took.Seconds()*float64(bandwidth)/float64(c.size), float64(sent.first)/float64(c.size); times > c.times || copies > c.copies {
			t.Errorf("%+v: %.2f times the time of one copy, and %.2f copies from the sender", c, times, copies)
		}
	}
}

func TestFewCopiesOfLargeMetadataCrossZones(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	const nodes, size = 30, 60_000
	crossing := testseed.Median(5, func(seed uint64) int {
		var sent traffic
		lab := sim.New(t, sim.Options{Nodes: nodes, Seed: seed, Meddle: &sent})
		inZones(t, lab, 3)
		sent = traffic{}
		must(t, lab.Node(0).SetMeta(t.Context(), "large", make([]byte, size)))
		lab.Advance(5 * time.Second)
		for _, n := range lab.Running() {
			if got := len(n.MetaOf(lab.Node(0).ID())["large"]); got != size {
				t.Errorf("%s has %d bytes", n.Name(), got)
			}
		}
		return sent.crossing
	})
	if crossing/size > 3 { // some runs have a third copy; without zones there are about 20
		t.Errorf("%d bytes between zones", crossing)
	}
}

// Members of both zones are cut off, and the sender dies meanwhile.
func TestAMessageForOneZoneIsRepairedWithinIt(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	const nodes, size = 12, 1 << 20
	for seed := range uint64(5) {
		var sent traffic
		lab := sim.New(t, sim.Options{Nodes: nodes, Seed: seed, Meddle: &sent})
		inZones(t, lab, 3)
		got := 0
		lab.Node(3).OnMessage(func(m sim.Message) { got += len(m.Payload) })
		lab.Cut([]int{1, 3}, slices.Concat([]int{0, 2}, sim.Span(4, nodes)))
		sent = traffic{}
		must(t, lab.Node(0).Publish(t.Context(), sim.Message{Topic: "t", Payload: make([]byte, size), Filter: sim.Filter{Zone: "0"}}))
		lab.Advance(8 * time.Second)
		lab.Kill(0)
		lab.Advance(8 * time.Second)
		lab.Heal()
		if lab.Advance(25 * time.Second); got != size || sent.crossing > size/4 || lab.MachineOf(1).Broadcasts().Missed > 0 {
			t.Errorf("seed %d: %d bytes have come, and %d have crossed zones", seed, got, sent.crossing)
		}
	}
}

func TestABroadcastCrossesEachZoneOnce(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const nodes, size = 30, 1 << 20
	var sent traffic
	lab := sim.New(t, sim.Options{Nodes: nodes, Seed: 1, Meddle: &sent})
	var got []string
	for i := range nodes {
		must(t, lab.Node(i).SetMeta(t.Context(), "zone", []byte(strconv.Itoa(i%3))))
		lab.Node(i).OnMessage(func(m sim.Message) { got = append(got, fmt.Sprint(m.Topic, len(m.Payload))) })
	}
	for _, c := range []struct {
		zone              string
		copies, receivers int
	}{{"", 2, nodes}, {"0", 0, nodes / 3}, {"1", 1, nodes / 3}, {"nowhere", 0, 0}} {
		lab.Advance(10 * time.Second)
		sent, got = traffic{}, nil
		must(t, lab.Node(0).Publish(t.Context(), sim.Message{Topic: "t", Payload: make([]byte, size), Ordered: true, Filter: sim.Filter{Zone: c.zone}}))
		lab.Advance(2 * time.Minute)
		if copies := sent.crossing / size; copies != c.copies || len(got) != c.receivers {
			t.Errorf("for zone %q: %d copies between zones and %d receivers, want %d and %d", c.zone, copies, len(got), c.copies, c.receivers)
		}
		for _, one := range got {
			if one != fmt.Sprint("t", size) {
				t.Errorf("for zone %q: a node got %s", c.zone, one)
			}
		}
	}
	for i := range nodes {
		if missed := lab.MachineOf(i).Broadcasts().Missed; missed > 0 {
			t.Errorf("node %d has missed %d", i, missed)
		}
	}
	if counted := lab.Node(0).OtherZoneBytesSent(); counted < size || counted > 2*size {
		t.Errorf("the sender counts %d bytes to other zones, and has sent one message to another itself", counted)
	}
}

func TestANewNodeLoadsTheFactsFromItsOwnZone(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const nodes, facts, size = 9, 1000, 1000
	for _, neighbors := range []string{"well", "silent", "slow"} {
		var sent traffic
		lab := sim.New(t, sim.Options{Nodes: nodes, Seed: 1, Meddle: &sent})
		inZones(t, lab, 3)
		for i := range facts {
			must(t, done(lab.Node(0).Facts("old").Put(t.Context(), strconv.Itoa(i), strings.Repeat("v", size))))
			lab.Advance(time.Millisecond)
		}
		lab.Kill(nodes - 1)
		lab.Advance(2 * time.Minute)
		if sent = (traffic{}); neighbors == "silent" {
			lab.Cut([]int{2, 5}, sim.Span(0, nodes))
		}
		if neighbors == "slow" {
			lab.SetLink(2, sim.Link{Bandwidth: 25_000})
			lab.SetLink(5, sim.Link{Bandwidth: 25_000})
		}
		n := lab.Start(nodes-1, 0)
		must(t, n.SetMeta(t.Context(), "zone", []byte("2")))
		lab.AdvanceUntil(20*time.Second, "it is loaded", allNil(loads(t, lab, n, facts, 1, true)))
		if lab.Advance(10 * time.Second); neighbors == "well" && sent.crossing > facts*size/10 {
			t.Errorf("%d bytes between zones, for %d of facts", sent.crossing, facts*size)
		}
	}
}

func TestABroadcastReachesMembersThatChangeTheirZone(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	const nodes = 12
	for seed := range uint64(20) {
		lab := sim.New(t, sim.Options{Nodes: nodes, Seed: seed})
		for i := range nodes {
			must(t, lab.Node(i).SetMeta(t.Context(), "zone", []byte(strconv.Itoa(i%3))))
		}
		lab.Advance(10 * time.Second)
		got := 0
		lab.Node(1).OnMessage(func(sim.Message) { got++ })
		must(t, lab.Node(1).SetMeta(t.Context(), "zone", []byte("2")))
		for range 10 {
			must(t, lab.Node(0).Publish(t.Context(), sim.Message{Topic: "t"}))
			lab.Advance(300 * time.Microsecond)
		}
		if lab.Advance(10 * time.Millisecond); got != 10 { // repair would take longer
			t.Errorf("seed %d: %d of 10 have come", seed, got)
		}
	}
}

func TestAMessageForANamedMemberThatIsDeadWaitsForIt(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 4, Seed: 1})
	got := 0
	lab.Node(3).OnMessage(func(sim.Message) { got++ })
	lab.Cut([]int{3}, sim.Span(0, 3))
	lab.Cut(sim.Span(0, 3), []int{3})
	lab.Advance(30 * time.Second)
	names := []string{lab.Node(1).Self().Name, lab.Node(3).Self().Name}
	must(t, lab.Node(0).Publish(t.Context(), sim.Message{Topic: "t", Filter: sim.Filter{Names: names}}))
	lab.Advance(5 * time.Second)
	lab.Heal()
	lab.AdvanceUntil(time.Minute, "the message", func() bool { return got == 1 })
}

func TestAMessageForOneZoneGoesAroundACutToIt(t *testing.T) {
	t.Parallel()
	for zone, cut := range map[string][]int{"0": {2, 4}, "1": {1, 3, 5}} { // the first is the sender's own
		for _, size := range []int{10, 1 << 20} {
			lab := sim.New(t, sim.Options{Nodes: 6, Seed: 1})
			inZones(t, lab, 2)
			lab.Cut([]int{0}, cut)
			lab.Advance(10 * time.Second)
			got := 0
			lab.OnStart(func(n *sim.Node) { n.OnMessage(func(m sim.Message) { got += len(m.Payload) / size }) })
			must(t, lab.Node(0).Publish(t.Context(), sim.Message{Topic: "t", Payload: make([]byte, size), Filter: sim.Filter{Zone: zone}}))
			lab.Advance(30 * time.Second)
			if got != 3 {
				t.Errorf("%d bytes: %d members have them, want the 3 of zone %s", size, got, zone)
			}
		}
	}
}

func TestMessagesToAMemberFlowSoonAfterItsAbsence(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 5, Seed: 1})
	got := 0
	lab.Node(4).OnMessage(func(sim.Message) { got++ })
	send := func() {
		_, err := lab.Node(0).Send(t.Context(), lab.Node(4).ID(), "t", make([]byte, 2000))
		must(t, err)
	}
	lab.Pause(4)
	send() // its ack comes late
	lab.Advance(time.Second)
	lab.SetLinkFault([]int{0}, []int{4}, sim.LinkFault{TCP: sim.TCPRefused})
	for range 200 {
		send()
	}
	lab.Advance(3 * time.Second)
	lab.SetLinkFault([]int{0}, []int{4}, sim.LinkFault{})
	lab.Resume(4)
	lab.AdvanceUntil(3*time.Second, "all messages", func() bool { return got == 201 })
}

// A relay may arrive before the contact has said what was published before the join.
func TestANodeThatHasCrashedGetsNoOldMessageAgain(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	for seed := range uint64(20) {
		lab := sim.New(t, sim.Options{Nodes: 6, Seed: seed, KeepDisk: true, Network: sim.Network{Latency: 2 * time.Millisecond, Jitter: time.Millisecond}})
		old, again := uint64(0), 0
		publish := func(messages int, pause time.Duration) {
			for range messages {
				must(t, lab.Node(0).Publish(t.Context(), sim.Message{Topic: "t"}))
				lab.Advance(pause)
			}
		}
		lab.Node(4).OnMessage(func(m sim.Message) { old = m.Seq })
		publish(20, time.Second)
		lab.Kill(4)
		lab.Start(4).OnMessage(func(m sim.Message) {
			if m.Seq <= old {
				again++
			}
		})
		publish(50, time.Millisecond)
		if lab.Advance(10 * time.Second); old != 20 || again > 0 {
			t.Errorf("seed %d: %d of %d messages came again, or as missed", seed, again, old)
		}
	}
}
