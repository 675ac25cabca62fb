package sim_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/sim"
)

// BenchmarkBlocks sends b.N messages of 4 MiB on limited links. It gives the time until all that are well have one, in
// times of one copy. The dead have just died, and are back for the next message.
func BenchmarkBlocks(b *testing.B) {
	const size = 4 << 20
	faults := []string{"none", "slow", "dead"}
	for _, c := range []struct {
		nodes, mbit int
		faults      []string
	}{{16, 10, faults[:1]}, {16, 50, faults[:1]}, {16, 20, faults}, {100, 20, faults}} {
		nodes, bandwidth := c.nodes, c.mbit*125_000
		for _, fault := range c.faults {
			b.Run(fmt.Sprintf("%d/%dMbit/%s", nodes, c.mbit, fault), func(b *testing.B) {
				var sent traffic
				lab := sim.New(b, sim.Options{Nodes: nodes, Seed: 1, Meddle: &sent, Timing: core.WAN(), Network: sim.Network{Latency: 5 * time.Millisecond}})
				well, got := nodes-map[string]int{"slow": 1, "dead": (nodes + 10) / 20}[fault], 0
				for i := range nodes {
					if lab.SetLink(i, sim.Link{Bandwidth: bandwidth}); i < well {
						lab.Node(i).OnMessage(func(sim.Message) { got++ })
					} else if fault == "slow" {
						lab.SetLink(i, sim.Link{Bandwidth: bandwidth / 10})
					}
				}
				lab.Advance(time.Minute)
				var times []float64
				sent = traffic{}
				for b.Loop() {
					for i := well; i < nodes && fault == "dead"; i++ {
						lab.Kill(i)
					}
					got = 0
					must(b, lab.Node(0).Publish(b.Context(), sim.Message{Topic: "block", Payload: make([]byte, size)}))
					took := lab.AdvanceUntil(5*time.Minute, "the others have it", func() bool { return got == well })
					times = append(times, took.Seconds()*float64(bandwidth)/size)
					lab.Advance(30 * time.Second)
					for i := well; i < nodes && fault == "dead"; i++ {
						lab.Start(i)
					}
					lab.Advance(10 * time.Second)
					for _, n := range lab.Running() {
						n.Messages() // or it keeps them
					}
				}
				slices.Sort(times)
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(times[len(times)/2], "median")
				b.ReportMetric(times[len(times)-1], "slowest")
				b.ReportMetric(float64(sent.first)/size/float64(len(times)), "sender's-copies")
			})
		}
	}
}

// BenchmarkZones gives the bytes between three zones for each message or fact, less those of an idle cluster.
func BenchmarkZones(b *testing.B) {
	for _, nodes := range []int{9, 99} {
		b.Run(fmt.Sprint(nodes), func(b *testing.B) { benchmarkZones(b, nodes) })
	}
}

func benchmarkZones(b *testing.B, nodes int) {
	for _, c := range []struct {
		what  string
		size  int
		pause time.Duration
	}{{"message", 1000, time.Second}, {"message", 1 << 20, time.Second}, {"fact", 100, 10 * time.Millisecond}, {"fact", 100, time.Second}} {
		b.Run(fmt.Sprintf("%s/%dB/every-%v", c.what, c.size, c.pause), func(b *testing.B) {
			var sent traffic
			lab := sim.New(b, sim.Options{Nodes: nodes, Seed: 1, Meddle: &sent})
			inZones(b, lab, 3)
			lab.Advance(2 * time.Minute)
			sent = traffic{}
			lab.Advance(time.Minute)
			idle, began, count := float64(sent.crossing)/60, lab.Now(), 0
			for sent = (traffic{}); b.Loop(); {
				for range time.Second / c.pause {
					n, payload := lab.Node(count%nodes), strings.Repeat("v", c.size)
					if count++; c.what == "fact" {
						must(b, done(n.Facts("f").Put(b.Context(), strconv.Itoa(count), payload)))
					} else {
						must(b, n.Publish(b.Context(), sim.Message{Topic: "t", Payload: []byte(payload)}))
					}
					lab.Advance(c.pause)
				}
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric((float64(sent.crossing)-idle*(lab.Now()-began).Seconds())/float64(count)/1000, "kB")
		})
	}
}
