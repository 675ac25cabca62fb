package facts

import (
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/heap"
)

// All nodes keep a copy of every fact, so the memory of a fact beyond its own bytes limits
// the cluster: at most 160 B at a million facts.
func BenchmarkMemory(b *testing.B) {
	for name, step := range orders {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				b.ReportMetric(overhead(b, 1_000_000, step), "B/fact")
			}
		})
	}
}

func TestAFactCostsLittleMoreThanItself(t *testing.T) {
	for name, step := range orders {
		if got := overhead(t, 50_000, step); got > 160 {
			t.Errorf("%s: %.0f bytes a fact beyond key and value, want at most 160", name, got)
		}
	}
}

// orders are steps from key to key, modulo their number.
var orders = map[string]uint64{"in order": 1, "at random": 617_363}

// overhead returns the memory that a replica with a number of facts takes for each of them, beyond
// a key of 20 bytes and a value of 100.
func overhead(t testing.TB, facts, step uint64) float64 {
	before := heap.Held()
	r := newRig(1)
	n := r.nodes[0]
	value := fmt.Sprintf("%0100d", 0)
	for i := range facts {
		if _, err := n.Put(r.now, Change{Key: fmt.Sprintf("service/config/%05x", i*step%facts), Value: value}); err != nil {
			t.Fatal(err)
		}
		n.out.Reset()
		if i%1000 == 0 {
			n.Snapshot() // readers take a snapshot now and then
			r.now = r.now.Add(time.Second)
		}
	}
	after := heap.Held()
	runtime.KeepAlive(r)
	return (float64(after)-float64(before))/float64(facts) - 20 - 100
}
