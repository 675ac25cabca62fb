package facts

import (
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// FuzzRestore gives a store any bytes as its former state. The store works all the same,
// and agrees with another one in the end.
func FuzzRestore(f *testing.F) {
	r := newRig(1)
	n := r.nodes[0]
	n.put(r.now, Change{Key: "a", Value: "1", TTL: time.Hour, Lease: true})
	n.put(r.now, Change{Key: "b", Value: "2"})
	n.put(r.now, Change{Key: "b", Value: "3"})
	n.erase(r.now, "a")
	st := n.State()
	for b := range st.Records() {
		f.Add(slices.Clone(b), slices.Clone(b))
	}
	f.Fuzz(func(t *testing.T, first, second []byte) {
		if len(first)+len(second) > wire.FrameTarget {
			return
		}
		r := newRig(2)
		cfg := r.nodes[0].cfg
		cfg.Epoch, cfg.State = 2, slices.Values([][]byte{first, second})
		r.nodes[0].Store = New(r.now, cfg)
		r.nodes[0].keys.sketch.Grow(10, r.nodes[0].keys.items()) // panics if the sums are wrong
		r.nodes[1].put(r.now, Change{Key: "c"})
		r.settle(4)
		if r.nodes[1].Lookup("c") == nil {
			t.Error("the node's own write is missing")
		}
	})
}
