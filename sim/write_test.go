package sim_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
)

// BenchmarkWrite writes shared facts at random nodes of 1,000 that are 50 ms apart, and prints
// after how long 99 % of the live nodes have one, and all: the median of the writes, and the
// worst. No node knows of the dead ones yet.
func BenchmarkWrite(b *testing.B) {
	const nodes, writes = 1000, 10
	for _, c := range []struct {
		name string
		loss float64
		dead int
	}{{"clean", 0, 0}, {"loss=5%,dead=5%", .05, nodes / 20}} {
		b.Run(c.name, func(b *testing.B) {
			for b.Loop() {
				lab := sim.New(b, sim.Options{Nodes: nodes, Seed: 1, Network: sim.Network{Latency: 50 * time.Millisecond}})
				lab.SetNetwork(sim.Network{Latency: 50 * time.Millisecond, Loss: c.loss})
				for i := range c.dead {
					lab.Kill(i * nodes / c.dead)
				}
				var most, all []float64
				for i := range writes {
					times := spread(b, lab, lab.Running()[i*89], fmt.Sprint("key-", i))
					most = append(most, float64(times[len(times)*99/100].Milliseconds()))
					all = append(all, float64(times[len(times)-1].Milliseconds()))
				}
				slices.Sort(most)
				slices.Sort(all)
				b.ReportMetric(most[writes/2], "ms-99%")
				b.ReportMetric(all[writes/2], "ms-all")
				b.ReportMetric(all[writes-1], "ms-worst")
			}
		})
	}
}

// BenchmarkHealth writes metadata as an agent does when a check of a service has another result, at 10 of 1,000 nodes
// that are 50 ms apart, and prints after how long all have it: the median, and the worst.
func BenchmarkHealth(b *testing.B) {
	const nodes, writes = 1000, 10
	value := bytes.Repeat([]byte("x"), 512)
	for b.Loop() {
		lab := sim.New(b, sim.Options{Nodes: nodes, Seed: 1, Network: sim.Network{Latency: 50 * time.Millisecond}})
		var all []float64
		for i := range writes {
			node, key := lab.Node(i*89), fmt.Sprint("health-", i)
			if err := node.Meta().Set(b.Context(), key, value); err != nil {
				b.Fatal(err)
			}
			times := after(lab, func(n *sim.Node) bool { return len(n.MetaOf(node.ID())[key]) > 0 })
			all = append(all, float64(times[len(times)-1].Milliseconds()))
		}
		slices.Sort(all)
		b.ReportMetric(all[writes/2], "ms-all")
		b.ReportMetric(all[writes-1], "ms-worst")
	}
}

// spread writes a fact at a node and returns after how long each live one had it,
// ascending.
func spread(b *testing.B, lab *sim.Lab, node *sim.Node, key string) (times []time.Duration) {
	if _, err := node.Facts("").Put(b.Context(), key, "on"); err != nil {
		b.Fatal(err)
	}
	return after(lab, func(n *sim.Node) bool {
		_, has := n.Facts("").Get(key)
		return has
	})
}

// after lets time pass until all live nodes have something, and returns after how long each did, ascending.
func after(lab *sim.Lab, has func(*sim.Node) bool) (times []time.Duration) {
	lacking := lab.Running()
	for start := lab.Now(); len(lacking) > 0; lab.Advance(5 * time.Millisecond) {
		lacking = slices.DeleteFunc(lacking, func(n *sim.Node) bool {
			if !has(n) {
				return false
			}
			times = append(times, lab.Now()-start)
			return true
		})
	}
	return times
}

// The traffic of 100 nodes at rest does not depend on the number of facts: a ping carries 18 bytes
// of roots.
func TestFactsAtRestCostTheirRootsAlone(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 100, Seed: 1})
	rest := func() float64 {
		lab.Advance(time.Minute)
		before := lab.Stats().Bytes
		lab.Advance(20 * time.Second)
		return float64(lab.Stats().Bytes-before) / float64(20*lab.Len()) // a node probes once a second
	}
	without, held := rest(), 0
	for _, facts := range []int{1, 1000} {
		for ; held < facts; held++ {
			if _, err := lab.Node(held%lab.Len()).Facts("").Put(t.Context(), fmt.Sprint("key-", held), "on"); err != nil {
				t.Fatal(err)
			}
		}
		if cost := rest() - without; cost < 16 || cost > 20 {
			t.Errorf("%d facts cost %.1f bytes a probe", facts, cost)
		}
	}
}

// The earlier broadcasts of the writer never come, since they are older than the node.
func TestANewNodeTakesTheNextWriteOfMetadataAtOnce(t *testing.T) {
	t.Parallel()
	const latency = 2 * time.Millisecond
	lab := sim.New(t, sim.Options{Nodes: 3, Seed: 1, Network: sim.Network{Latency: latency}})
	set := func(value string) {
		if err := lab.Node(0).Meta().Set(t.Context(), "key", []byte(value)); err != nil {
			t.Fatal(err)
		}
	}
	set("old")
	lab.Advance(time.Minute)
	lab.Kill(2)
	lab.Restart(2, 1)
	lab.Advance(time.Minute)
	for _, value := range []string{"first", "second"} {
		set(value)
		lab.Advance(5 * latency)
		lab.RequireMeta(0, "key", []byte(value))
	}
}
