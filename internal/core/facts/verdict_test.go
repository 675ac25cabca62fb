package facts

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// verdict returns a message that gives the fate of the node's current write of a key.
func (n *node) verdict(key string, fate wire.Fate) *wire.Dots {
	e, _ := n.keys.Get(key)
	m := &wire.Dots{Fate: fate}
	m.SetList(appendVector(nil, e.origin.ref, runs{{After: e.seq - 1, To: e.seq}}))
	return m
}

// A verdict may arrive before the write that replaced the value. Readers see the old value
// until that write arrives.
func TestReadersWaitForWhatReplacedAValue(t *testing.T) {
	r := newRig(2)
	n := r.nodes[1]
	n.put(r.now, Change{Key: "k", Value: "old"})
	r.settle(3)
	r.nodes[0].put(r.now, Change{Key: "k", Value: "new"})
	r.nodes[0].out.Reset()
	shows := func(want string) {
		t.Helper()
		if e, exists := n.Shown().Get("k"); !exists || !e.Visible() || e.Value() != want {
			t.Errorf("readers do not see %q", want)
		}
	}
	r.say(0, 1, n.verdict("k", wire.FateDead))
	if n.Lookup("k") != nil {
		t.Fatal("the verdict was not applied")
	}
	shows("old")
	r.settle(3)
	shows("new")
}
