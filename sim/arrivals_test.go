package sim

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestANewNodeIsKnownToAllBeforeTheNextGossipRound(t *testing.T) {
	t.Parallel()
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
	t.Parallel()
	all := span(0, 17)
	const runs = 10
	var total time.Duration
	for seed := range uint64(runs) {
		c := newCluster(t, Options{Nodes: len(all), Seed: seed})
		c.SetLinkFault(all, all, LinkFault{NoUDP: true})
		for _, i := range all {
			c.Run(250 * time.Millisecond)
			c.Start(i, slices.DeleteFunc(span(0, 3), func(k int) bool { return k == i })...)
		}
		total += until(t, c, 30*time.Second, "a bootstrap", func() bool { return slices.ContainsFunc(all, c.isReady) })
	}
	if mean := total / runs; mean > 3*time.Second {
		t.Errorf("a bootstrap takes %v on average", mean)
	}
}

// A rolling restart stops the next node as soon as one is ready. An agent publishes its services while it joins.
func TestAllHaveTheMetadataOfARestartedNodeSoonAfterItIsReady(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	const soon = 550 * time.Millisecond // a simulated member has no handshake that brings the record, so it needs the broadcast twice
	for _, nodes := range []int{3, 7, 40, 150} {
		t.Run(fmt.Sprint(nodes), func(t *testing.T) {
			c := newCluster(t, Options{Nodes: nodes, Seed: 1})
			c.StartAll(time.Second)
			until(t, c, time.Minute, "full views", c.Full)
			c.Run(10 * time.Second)
			for round := range 12 {
				i, size, duringJoin := round%nodes, []int{10, 2000, 20_000}[round%3], round%2 == 1
				put := &core.Put{Key: "services", Value: make([]byte, size+round)}
				c.Kill(i)
				c.nodes[i].epoch = member.Epoch((time.Hour + c.Now()) / member.EpochResolution) // as a real node takes it
				c.Start(i)
				if !duringJoin {
					c.Step(i, put)
				}
				c.Step(i, &core.Join{Addrs: []netip.AddrPort{c.nodes[(i+nodes-1)%nodes].addr}})
				if duringJoin {
					c.Step(i, put)
				}
				c.RunUntil(5*time.Second, time.Millisecond, func() bool { return c.isReady(i) })
				lacks := func(n *node) bool {
					held := 0
					n.machine.EachMeta(c.nodes[i].id, func(_ string, value []byte) { held = len(value) })
					return held != size+round
				}
				if took, _ := c.RunUntil(time.Minute, time.Millisecond, func() bool { return !slices.ContainsFunc(c.nodes, lacks) }); took > soon {
					t.Errorf("round %d: %d bytes, written during the join: %v; all have them after %v", round, size, duringJoin, took)
				}
				c.Run(200 * time.Millisecond)
			}
		})
	}
}
