package api

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	. "github.com/hearsay-gossip/hearsay"
)

// BenchmarkFactsJoin has nodes that lack 100,000 facts of 100 bytes join one after another, over
// sockets of this machine. Three other nodes keep probing each other, and one of them serves the
// joiners. It reports how long probes take during the joins and at rest, and how many members were
// suspected.
func BenchmarkFactsJoin(b *testing.B) {
	const facts, size = 100_000, 100
	often := func(cfg *Config) {
		cfg.Timing.ProbePeriod, cfg.Timing.ProbeTimeout = 100*time.Millisecond, 25*time.Millisecond
	}
	nodes := sockets(b, 3, often)
	value := strings.Repeat("v", size)
	for i := range facts {
		if _, err := nodes[0].Facts("config").Put(b.Context(), fmt.Sprintf("service-%06d", i), value); err != nil {
			b.Fatal(err)
		}
	}
	for _, n := range nodes[1:] {
		awaitFacts(b, n, facts)
	}
	begun := probesOf(nodes)
	rest := time.NewTimer(5 * time.Second)
	<-rest.C
	rested := probesOf(nodes)
	b.ResetTimer()
	for i := range b.N {
		joiner := loopback(b, len(nodes)+i, often)
		if _, err := joiner.Join(limited(b), nodes[0].Self().Addr.String()); err != nil {
			b.Fatal(err)
		}
		awaitFacts(b, joiner, facts)
		b.StopTimer()
		if _, err := joiner.Leave(limited(b)); err != nil {
			b.Fatal(err)
		}
		closeNode(b, joiner)
		b.StartTimer()
	}
	b.ReportMetric(float64(b.N)*facts*size/1e6/b.Elapsed().Seconds(), "MB/s")
	served := probesOf(nodes)
	b.ReportMetric(rested.since(&begun), "rest-p99-ms")
	b.ReportMetric(served.since(&rested), "probe-p99-ms")
	b.ReportMetric(float64(served.suspicions-begun.suspicions), "suspicions")
}

// BenchmarkFactsBurst has one of ten nodes on this machine write 1, 500 or 5,000 facts at
// once, and waits until it knows that all have them.
func BenchmarkFactsBurst(b *testing.B) {
	nodes := sockets(b, 10)
	for _, burst := range []int{1, 500, 5000} {
		b.Run(fmt.Sprint(burst), func(b *testing.B) {
			for range b.N {
				var last Dot
				for i := range burst {
					var err error
					if last, err = nodes[0].Facts("config").Put(b.Context(), fmt.Sprint("service-", i), "on"); err != nil {
						b.Fatal(err)
					}
				}
				if err := nodes[0].WaitReplicated(limited(b), last, Everybody); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// awaitFacts waits until a node has a number of facts.
func awaitFacts(b *testing.B, n *Node, facts int) {
	b.Helper()
	ctx, cancel := context.WithTimeout(b.Context(), 5*time.Minute)
	defer cancel()
	r := driverOf(n).Facts()
	for now := r.Shared(); now.Len() < facts; now = r.Shared() {
		if !r.Await(ctx, now.Edition()) {
			b.Fatalf("%s has %d facts", n.Self().Name, now.Len())
		}
	}
}

// probes holds the probe statistics of some nodes.
type probes struct {
	rtt        Histogram
	suspicions uint64
}

func probesOf(nodes []*Node) (all probes) {
	for _, n := range nodes {
		s := n.Stats()
		for i, count := range s.ProbeRTT.Counts {
			all.rtt.Counts[i] += count
		}
		all.suspicions += s.Suspicions
	}
	return all
}

// since returns within how many milliseconds 99 of 100 probes were answered.
func (p *probes) since(former *probes) float64 {
	total, late := uint64(0), uint64(0)
	for i, count := range p.rtt.Counts {
		total += count - former.rtt.Counts[i]
	}
	for i := len(ProbeRTTBounds); i > 0; i-- {
		if late += p.rtt.Counts[i] - former.rtt.Counts[i]; 100*late > total {
			return 1000 * ProbeRTTBounds[min(i, len(ProbeRTTBounds)-1)]
		}
	}
	return 1000 * ProbeRTTBounds[0]
}
