package sim_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/core"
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

func TestALargeBroadcastRunsAtTheSpeedOfTheLinks(t *testing.T) {
	const nodes, size, bandwidth = 16, 4 << 20, 2_500_000
	for last, most := range map[string]struct{ times, copies float64 }{"well": {1.5, 1.1}, "dead": {3, 1.3}, "slow": {3, 2}} {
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

func TestABroadcastCrossesEachZoneOnce(t *testing.T) {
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
	const nodes, facts, size = 9, 1000, 1000
	for _, neighbors := range []string{"well", "silent"} {
		var sent traffic
		lab := sim.New(t, sim.Options{Nodes: nodes, Seed: 1, Meddle: &sent})
		for i := range nodes {
			must(t, lab.Node(i).SetMeta(t.Context(), "zone", []byte(strconv.Itoa(i%3))))
		}
		for i := range facts {
			must(t, done(lab.Node(0).Facts("old").Put(t.Context(), strconv.Itoa(i), strings.Repeat("v", size))))
			lab.Advance(time.Millisecond)
		}
		lab.Kill(nodes - 1)
		lab.Advance(2 * time.Minute)
		if sent = (traffic{}); neighbors == "silent" {
			lab.Cut([]int{2, 5}, sim.Span(0, nodes))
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
