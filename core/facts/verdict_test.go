package facts

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/wire"
)

// verdict returns a message that gives the fate of the node's current write of a key.
func (n *node) verdict(key string, fate wire.Fate) *wire.Dots {
	e, _ := n.keys.Get(key)
	m := &wire.Dots{Fate: fate}
	m.SetList(appendVector(nil, e.origin.ref, runs{{After: e.seq - 1, To: e.seq}}))
	return m
}

// A member replaces a value after the others have given up its epoch. A node that accepts the
// new value, and then learns that it was given up, gets its own older value back. Found by the
// swarm, random seed 0x5b2a6e7929c6.
func TestAWriteComesBackToItsWriter(t *testing.T) {
	r := newRig(3)
	other, writer, stranger := r.nodes[0], r.nodes[1], r.nodes[2]
	writer.put(r.now, Change{Key: "k", Value: "stays"})
	r.settle(3)
	other.context.endEpochs(stranger.peer.ID, 1, 1)
	stranger.put(r.now, Change{Key: "k", Value: "given up"})
	r.deliver(parcel{2, 1, stranger.Lookup("k").AppendWrite(nil)})
	if e := writer.Lookup("k"); e == nil || e.Value() != "given up" {
		t.Fatalf("the writer holds %s", writer.held())
	}
	r.say(0, 1, writer.verdict("k", wire.FateGivenUp))
	r.settle(5)
	for i, n := range r.nodes {
		if e := n.Lookup("k"); e == nil || e.Value() != "stays" {
			t.Errorf("in the end node %d holds %q", i, n.held())
		}
	}
	if epoch, outdated := writer.Outdated(); outdated {
		t.Errorf("the writer mistook its own write for that of another process in epoch %d", epoch)
	}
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
