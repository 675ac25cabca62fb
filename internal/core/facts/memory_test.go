package facts

import (
	"fmt"
	"runtime"
	"strings"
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

func TestConsumeFreesTheRecordsThatWereRead(t *testing.T) {
	const keys, size = 400, 20_000
	saved := func(inState int) (disk [][]byte) {
		r := newRig(1)
		n := r.nodes[0]
		for i := range keys {
			n.put(r.now, Change{Key: fmt.Sprint(i), Value: strings.Repeat("v", size)})
			if i+1 == inState {
				disk = n.track()
			}
		}
		return append(disk, collect(n.Changes())...)
	}
	for _, inState := range []int{keys, keys / 2} {
		before := heap.Held()
		state, err := Consume(saved(inState))
		if err != nil {
			t.Fatal(err)
		}
		read := 0
		for b := range state {
			read += len(b)
			if read < keys*size*9/10 {
				continue
			}
			if held := int64(heap.Held() - before); held > keys*size/4 {
				t.Errorf("%d keys in the state: %d bytes are held for the last tenth", inState, held)
			}
			break
		}
		if read < keys*size*9/10 {
			t.Errorf("%d keys in the state: it ends after %d bytes", inState, read)
		}
	}
}
