package sim

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// startSide starts a cluster of some nodes, with facts that take each of them seconds to send.
func startSide(c *Cluster, nodes []int, keys int) {
	c.Start(nodes[0])
	for _, i := range nodes[1:] {
		c.Start(i, nodes[0])
	}
	for k := range keys {
		c.Step(nodes[0], &core.Write{Change: facts.Change{Key: fmt.Sprint(nodes[0], "/", k), Value: strings.Repeat("v", 10_000)}})
	}
	c.Run(10 * time.Second)
	for _, i := range nodes {
		c.SetLink(i, Link{Bandwidth: 200_000})
	}
}

func (c *Cluster) joinAt(i, contact int) {
	c.Step(i, &core.Join{Addrs: []netip.AddrPort{c.Addr(contact)}})
}

func (c *Cluster) isReady(i int) bool { return c.Machine(i).Loading().Err == nil }

func TestOnlyTheSmallerSideWaitsWhenClustersMeet(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	const keys = 50
	for _, sizes := range [][2]int{{1, 3}, {3, 1}, {2, 3}, {3, 2}, {3, 3}} {
		for joiner := range 2 {
			all := sizes[0] + sizes[1]
			c, sides := newCluster(t, Options{Nodes: all, Seed: 1}), [2][]int{span(0, sizes[0]), span(sizes[0], all)}
			startSide(c, sides[0], keys)
			startSide(c, sides[1], keys)
			c.joinAt(sides[joiner][0], sides[1-joiner][0])
			for step := range 600 {
				c.Run(100 * time.Millisecond)
				for i := range all {
					own, other := sizes[min(i/sizes[0], 1)], sizes[1-min(i/sizes[0], 1)]
					lacks, fresh := c.Machine(i).SharedStats().Keys < 2*keys, c.Machine(i).Freshness()
					hasHeard := i == sides[0][0] || i == sides[1][0] || step >= 10 // gossip must first tell the others of the join
					switch {
					case own >= other && !c.isReady(i):
						t.Fatalf("%v, side %d joins: node %d waits at %v", sizes, joiner, i, c.Now())
					case !hasHeard:
					case own < other && lacks && c.isReady(i):
						t.Fatalf("%v, side %d joins: node %d is ready without the data at %v", sizes, joiner, i, c.Now())
					case other > 1 && lacks && fresh.Age(core.Time(c.Clock(i))) == 0:
						t.Fatalf("%v, side %d joins: node %d is current without the data at %v", sizes, joiner, i, c.Now())
					}
				}
			}
			for i := range all {
				if s := c.Machine(i).Loading(); !s.Settled || s.Saved != c.Machine(0).Loading().Saved {
					t.Errorf("%v, side %d joins: in the end node %d has %+v", sizes, joiner, i, s)
				}
			}
		}
	}
}

func TestOfEqualSidesTheOneWithoutFactsWaits(t *testing.T) {
	t.Parallel()
	const keys = 50
	for _, join := range [][2]int{{0, 3}, {3, 0}} {
		// A node that has not yet heard of the whole other side takes its own side for the larger, and is only stale.
		serving := testseed.Median(5, func(seed uint64) (serving int) {
			c := newCluster(t, Options{Nodes: 6, Seed: seed})
			startSide(c, span(0, 3), 0)
			startSide(c, span(3, 6), keys)
			c.joinAt(join[0], join[1])
			c.Run(time.Second)
			for i := range 3 {
				if !c.isReady(i + 3) {
					t.Errorf("%d joins: node %d has the facts, and waits", join[0], i+3)
				}
				if fresh := c.Machine(i).Freshness(); fresh.Age(core.Time(c.Clock(i))) == 0 {
					t.Errorf("%d joins: node %d is current without the facts", join[0], i)
				}
				if c.isReady(i) {
					serving++
				}
			}
			return serving
		})
		if serving > 0 {
			t.Errorf("%d joins: in the median run, %d nodes are ready without the facts", join[0], serving)
		}
	}
}

func TestTheSmallerSideGoesOnIfTheLargerOneStops(t *testing.T) {
	t.Parallel()
	c := newCluster(t, Options{Nodes: 5, Seed: 1})
	startSide(c, span(0, 2), 0)
	startSide(c, span(2, 5), 50)
	c.joinAt(2, 0)
	c.Run(time.Second)
	if c.isReady(0) || c.isReady(1) {
		t.Fatal("it does not wait")
	}
	for _, i := range span(2, 5) {
		c.Pause(i)
	}
	c.Run(35 * time.Second)
	if !c.isReady(0) || !c.isReady(1) {
		t.Errorf("%+v, %+v", c.Machine(0).Loading(), c.Machine(1).Loading())
	}
}

func TestTheLastMemberOfAnotherClusterIsANewcomerToo(t *testing.T) {
	t.Parallel()
	c := newCluster(t, Options{Nodes: 5, Seed: 1})
	startSide(c, span(0, 3), 1)
	startSide(c, span(3, 5), 50)
	c.Kill(4)
	c.Run(2 * time.Minute)
	c.joinAt(3, 0)
	for range 200 {
		c.Run(100 * time.Millisecond)
		for i := range 3 {
			if s := c.Machine(i).Loading(); !s.Settled {
				t.Fatalf("at %v node %d has %+v", c.Now(), i, s)
			}
		}
	}
}

func TestWipedSeedsWaitForALargerClusterThatRestarts(t *testing.T) {
	t.Parallel()
	const keys = 50
	c := newCluster(t, Options{Nodes: 7, Seed: 1, KeepDisk: true})
	startSide(c, span(2, 7), keys)
	for _, i := range span(2, 7) {
		c.Kill(i)
	}
	startSide(c, span(0, 2), 0)
	for _, i := range span(2, 7) {
		c.Start(i, 0, 1)
	}
	c.Run(100 * time.Millisecond)
	until(t, c, time.Minute, "the seed is ready", func() bool { return c.isReady(0) })
	if has := c.Machine(0).SharedStats().Keys; has < keys {
		t.Errorf("it has %d keys", has)
	}
}

// stateCounter counts the packets that have nothing but a state, and the writes of metadata.
type stateCounter struct{ states, broadcasts int }

func (s *stateCounter) Meddle(_, _ int, p *core.Packet) Fate {
	if len(p.Payload) > 0 && wire.Type(p.Payload[0]) == wire.TypeSyncState {
		s.states++
	}
	for t := range wire.Messages(p.Payload) {
		if t == wire.TypeRelay || t == wire.TypeMetaWrite {
			s.broadcasts++
		}
	}
	return Fate{}
}

func TestAStartCostsANodeTheSameInAClusterOfAnySize(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	for name, start := range map[string]func(c *Cluster, i int){
		"one seed":    func(c *Cluster, i int) { c.Start(i, span(0, min(i, 1))...) },
		"three seeds": (*Cluster).startWithSeeds,
		"join": func(c *Cluster, i int) {
			c.Start(i)
			if i > 0 {
				c.joinAt(i, 0)
			}
		},
	} {
		for _, nodes := range []int{10, 100} {
			count := new(stateCounter)
			c := newCluster(t, Options{Nodes: nodes, Seed: 1, KeepDisk: true, Meddle: count})
			for i := range nodes {
				start(c, i)
			}
			c.Run(3 * time.Second)
			for i := range nodes {
				// The lineage of a node may also name a lone node from which it has synced.
				s, first := c.Machine(i).Loading(), c.Machine(0).Loading().Saved
				sameCluster := slices.Contains(first.Lineage[:], s.Saved.Lineage[0]) || slices.Contains(s.Saved.Lineage[:], first.Lineage[0])
				if !s.Settled || s.Saved.State != first.State || !sameCluster {
					t.Fatalf("%s, %d nodes: node %d has %+v", name, nodes, i, s)
				}
			}
			if count.broadcasts > 0 || count.states > 35*nodes {
				t.Errorf("%s, %d nodes: %+v", name, nodes, *count)
			}
		}
	}
}

func TestAClusterWithoutUDPBootstrapsInSeconds(t *testing.T) {
	t.Parallel()
	const nodes = 12
	for seed := range uint64(5) {
		c := newCluster(t, Options{Nodes: nodes, Seed: seed})
		c.SetLinkFault(span(0, nodes), span(0, nodes), LinkFault{NoUDP: true})
		for i := range nodes {
			c.startWithSeeds(i)
		}
		c.Run(3 * time.Second)
		if waiting := slices.DeleteFunc(span(0, nodes), c.isReady); len(waiting) > 0 {
			t.Errorf("seed %d: the nodes %v are not ready", seed, waiting)
		}
	}
}

// startWithSeeds starts a node whose seeds are the first three.
func (c *Cluster) startWithSeeds(i int) { c.Start(i, 0, 1, 2) }

func TestSeedsBootstrapWhileNodesKeepArriving(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	const nodes = 40
	for seed := range uint64(6) {
		c := newCluster(t, Options{Nodes: nodes, Seed: seed})
		for i := range nodes {
			c.startWithSeeds(i)
			c.Run(100 * time.Millisecond)
		}
		for i := range nodes {
			if s := c.Machine(i).Loading(); s.Err != nil || s.Saved != c.Machine(0).Loading().Saved {
				t.Fatalf("seed %d: node %d has %+v", seed, i, s)
			}
		}
	}
}

func TestACrowdWaitsForTheDataThatOneOfItsSeedsHasFound(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	const nodes, holder, keys = 25, 24, 20
	for seed := range 6 {
		c := newCluster(t, Options{Nodes: nodes, Seed: uint64(seed / 3)})
		startSide(c, []int{holder}, keys)
		for i := range holder {
			c.startWithSeeds(i)
		}
		c.Run(250 * time.Millisecond)
		c.joinAt(holder, seed%3)
		for range 40 {
			c.Run(50 * time.Millisecond)
			for i := range nodes {
				if c.isReady(i) && c.Machine(i).SharedStats().Keys < keys {
					t.Fatalf("seed %d: node %d is ready without the data at %v", seed, i, c.Now())
				}
			}
		}
	}
}

// viewCounter counts the answers to joins that each node gets, and the nodes that get facts from a seed.
type viewCounter struct {
	views     map[int]int
	fromSeeds map[int]bool
}

func (v viewCounter) Meddle(from, to int, p *core.Packet) Fate {
	for t := range wire.Messages(p.Payload) {
		switch {
		case t == wire.TypeJoinAck:
			v.views[to]++
		case t == wire.TypeRange && from < 3:
			v.fromSeeds[to] = true
		}
	}
	return Fate{}
}

func TestANodeThatAllSeedsReferGetsOneViewAndSyncsElsewhere(t *testing.T) {
	t.Parallel()
	const served, nodes = 70, 90
	count := viewCounter{make(map[int]int), make(map[int]bool)}
	c := newCluster(t, Options{Nodes: nodes, Seed: 1, Meddle: count})
	for i := range nodes {
		switch i {
		case 3:
			c.Step(0, &core.Write{Change: facts.Change{Key: "key", Value: "value"}})
			c.Run(10 * time.Second)
		case served:
			c.Run(20 * time.Millisecond)
		}
		c.startWithSeeds(i)
	}
	c.Run(2 * time.Second)
	fromSeeds := 0
	for i := served; i < nodes; i++ {
		if !c.isReady(i) || count.views[i] != 1 {
			t.Errorf("node %d: %d views, %+v", i, count.views[i], c.Machine(i).Loading())
		}
		if count.fromSeeds[i] {
			fromSeeds++
		}
	}
	if fromSeeds > (nodes-served)/4 { // a few meet a seed by chance
		t.Errorf("%d of them have got facts from a seed", fromSeeds)
	}
}
