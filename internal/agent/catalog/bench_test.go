package catalog

import (
	"fmt"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/seal"
)

// loopback starts nodes with their catalogues on the loopback interface.
func loopback(b *testing.B, size int) []*Catalog {
	b.Helper()
	var all []*Catalog
	var seeds []string
	for i := range size {
		cfg := hearsay.Local()
		cfg.Name, cfg.Ring, cfg.Seeds, cfg.Logger = fmt.Sprint("node-", i), seal.DevRing("bench"), seeds, slog.New(slog.DiscardHandler)
		node, err := hearsay.Start(b.Context(), cfg)
		if err != nil {
			b.Fatal(err)
		}
		seeds = append(seeds, node.Self().Addr.String())[:1]
		c, err := Start(Config{Node: node, Logger: cfg.Logger})
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() {
			c.Close()
			if err := node.Close(); err != nil {
				b.Error(err)
			}
		})
		all = append(all, c)
	}
	for _, c := range all {
		until(c, TopicNodes, func() bool { nodes, _ := c.Nodes(); return len(nodes) == size })
	}
	return all
}

// until waits until so returns true. It calls so again after each change of the topic.
func until(c *Catalog, t Topic, so func() bool) {
	for seen := uint64(0); !so(); {
		seen = c.Wait(c.ctx, t, seen)
	}
}

// BenchmarkHealthChange measures how long it takes until 50 nodes know the new result of a check.
func BenchmarkHealthChange(b *testing.B) {
	all := loopback(b, 50)
	if err := all[0].Register(webService("web-1"), false); err != nil {
		b.Fatal(err)
	}
	var took []time.Duration
	for i := 0; b.Loop(); i++ {
		want := []Status{Passing, Critical}[i%2]
		begun := time.Now()
		if err := all[0].Report("service:web-1", want, ""); err != nil {
			b.Fatal(err)
		}
		for _, c := range all {
			until(c, TopicService("web"), func() bool { return c.status("web")["web-1"] == want })
		}
		took = append(took, time.Since(begun))
	}
	slices.Sort(took)
	b.ReportMetric(float64(took[len(took)/2].Microseconds())/1000, "p50-ms")
	b.ReportMetric(float64(took[len(took)*99/100].Microseconds())/1000, "p99-ms")
}
