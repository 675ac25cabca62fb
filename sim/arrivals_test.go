package sim

import (
	"slices"
	"testing"
	"time"
)

func TestANewNodeIsKnownToAllBeforeTheNextGossipRound(t *testing.T) {
	const nodes, soon = 30, 50 * time.Millisecond
	join := func(c *Cluster, i int) { c.Start(i, 0) }
	invite := func(c *Cluster, i int) {
		c.Start(i)
		c.joinAt(0, i)
	}
	for _, tt := range []struct {
		name  string
		start func(*Cluster, int)
		gap   time.Duration
	}{
		{"together", join, 200 * time.Microsecond},
		{"one by one", join, 250 * time.Millisecond},
		{"with pauses", join, 700 * time.Millisecond},
		{"invited", invite, 250 * time.Millisecond},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := newCluster(t, Options{Nodes: nodes, Seed: 1})
			c.Start(0)
			for i := 1; i < nodes; i++ {
				c.Run(tt.gap)
				tt.start(c, i)
			}
			if took, _ := c.RunUntil(5*time.Second, time.Millisecond, c.Full); took > soon {
				t.Errorf("all know all after %v", took)
			}
			c.Run(time.Second)
			c.Kill(1)
			join(c, 1)
			if took, _ := c.RunUntil(5*time.Second, time.Millisecond, c.Agreed); took > soon {
				t.Errorf("all know of a restart after %v", took)
			}
		})
	}
}

func TestNodesThatStartOneByOneWithoutUDPBootstrapSoon(t *testing.T) {
	all := span(0, 17)
	for seed := range uint64(8) {
		c := newCluster(t, Options{Nodes: len(all), Seed: seed})
		c.SetLinkFault(all, all, LinkFault{NoUDP: true})
		for _, i := range all {
			c.Run(250 * time.Millisecond)
			c.Start(i, slices.DeleteFunc(span(0, 3), func(k int) bool { return k == i })...)
		}
		until(t, c, 3*time.Second, "a bootstrap", func() bool { return slices.ContainsFunc(all, c.isReady) })
	}
}
