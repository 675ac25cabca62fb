package facts

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// fill gives a store facts of some origins.
func fill(s *Store, facts, origins int) {
	value := make([]byte, 100)
	for i := range facts {
		it := wire.Item{
			Dot:  wire.Dot{Origin: member.NodeID{0: 1, 1: byte(i % origins), 2: byte(i % origins >> 8), 5: 1}, Epoch: 1, Seq: uint64(i/origins + 1)},
			Time: uint64(s.clock.wall(1)) + uint64(i), Key: fmt.Appendf(nil, "config/flags/%07d", i), Value: value,
		}
		s.merger.merge(1, s.context.entryOf(&it), 0)
	}
}

// BenchmarkJoin is a fresh joiner that gets 100,000 facts of 100 bytes: both sides, on
// one processor, without a network.
func BenchmarkJoin(b *testing.B) {
	r := newRig(2)
	fill(r.nodes[0].Store, 100_000, 100)
	r.nodes[0].out.Reset()
	b.SetBytes(100_000 * 120)
	for b.Loop() {
		r.nodes[1].Store = New(1, r.nodes[1].cfg)
		r.settle(1)
		if r.nodes[1].keys.Len() != 100_000 {
			b.Fatalf("%d facts came", r.nodes[1].keys.Len())
		}
	}
}

// BenchmarkJoinRewritten is the same with keys that were written again in another order,
// while a dead member keeps the records of what they held before.
func BenchmarkJoinRewritten(b *testing.B) {
	for _, facts := range []int{10_000, 100_000, 500_000} {
		b.Run(fmt.Sprint(facts), func(b *testing.B) {
			r := newRig(2)
			for _, step := range orders {
				for i := range facts {
					key := fmt.Sprintf("config/flags/%07d", i*int(step)%facts)
					if _, err := r.nodes[0].Put(r.now, Change{Key: key, Value: "on"}); err != nil {
						b.Fatal(err)
					}
					r.nodes[0].out.Reset()
					r.now = r.now.Add(time.Millisecond)
				}
			}
			for b.Loop() {
				r.nodes[1].Store = New(1, r.nodes[1].cfg)
				r.settle(1)
				if r.nodes[1].keys.Len() != facts {
					b.Fatalf("%d facts came", r.nodes[1].keys.Len())
				}
			}
		})
	}
}

// apart returns two stores with a number of facts. The first has forgotten some deletions that
// the second has not heard of.
func apart(facts, deleted int) *rig {
	r := newRig(2)
	for _, n := range r.nodes {
		fill(n.Store, facts, 100)
		n.out.Reset()
	}
	chance := rand.New(rand.NewPCG(1, 2))
	for s := r.nodes[0].Store; deleted > 0; {
		e, _ := s.keys.Get(fmt.Sprintf("config/flags/%07d", chance.IntN(facts)))
		if e == nil {
			continue
		}
		s.keys.discount(e)
		s.keys.Delete(e.Key())
		e.origin.log.drop(func(other *Entry) bool { return other == e })
		deleted--
	}
	return r
}

func TestManyForgottenDeletionsAreFoundInTwoRoundTrips(t *testing.T) {
	for _, c := range []struct{ deleted, sketches int }{{10, 0}, {300, 1}} { // for 10, the gist is enough
		r := apart(5000, c.deleted)
		r.settle(1)
		if away := r.nodes[1]; away.held() != r.nodes[0].held() {
			t.Errorf("one holds %d facts, the other %d", r.nodes[0].keys.Len(), away.keys.Len()-away.keys.garbage)
		}
		if r.heard[wire.TypeGist] != 1 || r.heard[wire.TypeSketch] != 1 || r.heard[wire.TypeSketchWant] != 0 || r.sent > 1200+60*c.deleted*c.sketches {
			t.Errorf("%d deletions took %v messages, %d bytes", c.deleted, r.heard, r.sent)
		}
	}
}

// BenchmarkReconcile counts the bytes that it takes to find out how two stores of
// 100,000 facts differ, when one was away while deletions were forgotten.
func BenchmarkReconcile(b *testing.B) {
	for _, differ := range []int{10, 1000} {
		b.Run(fmt.Sprint(differ), func(b *testing.B) {
			for b.Loop() {
				r := apart(100_000, differ)
				r.settle(1)
				if away := r.nodes[1]; r.nodes[0].keys.Len() != away.keys.Len()-away.keys.garbage {
					b.Fatalf("%d facts here, %d there", r.nodes[0].keys.Len(), away.keys.Len()-away.keys.garbage)
				}
				b.ReportMetric(float64(r.sent), "B")
			}
		})
	}
}
