package facts

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// again starts a node anew in the same epoch with an empty disk: another process, which knows
// nothing of the first.
func (r *rig) again(i int, anchor byte) *node {
	n := r.nodes[i]
	n.cfg.Anchor = [wire.AnchorSize]byte{anchor}
	n.Store = New(r.now, n.cfg)
	return n
}

// values lists what a store holds, without the dots.
func (n *node) values() string {
	var all []string
	n.Each("", func(e *Entry) bool {
		all = append(all, e.Key()+"="+e.Value())
		return true
	})
	return strings.Join(all, " ")
}

// A node writes, restarts in the same epoch, and writes again. The new writes reach only a companion
// that has also lost its state. In the end all nodes hold the writes of both processes.
func TestTwoProcessesInOneEpochNeverShareAWrite(t *testing.T) {
	for former := range 4 {
		for later := range 4 {
			r := newRig(4)
			n := r.again(3, 1)
			for i := range former {
				n.put(r.now, Change{Key: fmt.Sprint("old", i), Value: "1"})
			}
			others := r.nodes
			r.settle(3)
			companion := r.again(2, 1)
			n = r.again(3, 2)
			for i := range later {
				n.put(r.now, Change{Key: fmt.Sprint("new", i), Value: "2"})
				companion.merger.merge(r.now, n.keys.latestOf(fmt.Sprint("new", i)).copyTo(companion.Store), 1)
			}
			n.out.Reset()
			companion.out.Reset()
			r.nodes = others
			for range 4 {
				r.settle(1)
				if _, outdated := n.Outdated(); outdated {
					n.SetEpoch(r.now, n.own.epoch+1)
				}
			}
			for i, other := range r.nodes {
				if got := strings.Count(other.values(), "="); got != former+later {
					t.Errorf("%d writes and %d: %d holds %q", former, later, i, other.values())
				}
			}
			if former > 0 && n.own.epoch == 1 {
				t.Errorf("%d writes and %d: the second process never began a new epoch", former, later)
			}
		}
	}
}

// copyTo returns an entry as another store would have it.
func (e *Entry) copyTo(s *Store) *Entry {
	again := *e
	again.origin = s.context.originOf(e.origin.id, e.origin.epoch)
	return &again
}

// A node that has to begin a new epoch keeps its leases. Readers see them without
// interruption.
func TestANewEpochKeepsTheLeasesOfTheFormer(t *testing.T) {
	r := newRig(2)
	n := r.again(1, 1)
	r.nodes[0].cfg.Alive = func(_ member.NodeID, epoch member.Epoch) bool { return epoch == n.own.epoch }
	n.put(r.now, Change{Key: "a", Value: "1", Lease: true})
	n.put(r.now, Change{Key: "b", Value: "1"})
	r.settle(2)
	n.SetEpoch(r.now, 2)
	for _, e := range n.out.Events {
		if e.Key != "a" || n.Lookup("a") == nil {
			t.Errorf("event %+v", e)
		}
	}
	r.gather(1, 0)
	r.settle(2)
	if a := r.nodes[0].Lookup("a"); a == nil || a.origin.epoch != 2 {
		t.Errorf("the lease is %+v, want one of epoch 2", a)
	}
	if b := r.nodes[0].Lookup("b"); b == nil || b.origin.epoch != 1 {
		t.Errorf("the value without a lease is %+v, want one of epoch 1", b)
	}
}

// The writes of an epoch may begin with any number. The numbers below it are not missing.
func TestOnlyNumbersOfTheEpochAreMissing(t *testing.T) {
	r := newRig(2)
	n := r.again(1, 1)
	other := r.nodes[0]
	for i := range 5 {
		n.put(r.now, Change{Key: fmt.Sprint(i)})
		if i == 2 || i == 4 {
			other.merger.merge(r.now, n.keys.latestOf(fmt.Sprint(i)).copyTo(other.Store), 1)
		}
	}
	if got := other.Missing(n.peer.ID, 1, n.own.first); got != 3 {
		t.Errorf("%d of 5 writes are missing, want 3", got)
	}
	if got := other.Missing(n.peer.ID, 2, 7); got != 1 {
		t.Errorf("in an earlier epoch %d are missing, want the one between", got)
	}
	roots, _ := other.Roots()
	other.OnRoots(r.now, n.peer, &roots)
	if got := other.Missing(n.peer.ID, 2, 7); got != 0 {
		t.Errorf("%d are missing in an earlier epoch, though its writer lacks them, too", got)
	}
	for seq, want := range map[uint64]bool{n.own.first: false, n.own.first + 1: true, n.own.seq: true, n.own.seq + 1: false, 1: false} {
		if n.Wrote(wire.Dot{Origin: n.peer.ID, Epoch: 1, Seq: seq}) != want {
			t.Errorf("number %d counts as written: %t", seq-n.own.first, !want)
		}
	}
}

// If a node's epoch has ended, or others remember a later one, the node begins an epoch after that.
// It ignores an impossible epoch.
func TestALaterEpochThatOthersRememberIsOutranked(t *testing.T) {
	for _, c := range []struct {
		remembered uint64
		want       member.Epoch
	}{{1, 1}, {7, 7}, {uint64(member.EpochCredible), member.EpochCredible}, {uint64(member.EpochCredible) + 1, 0}} {
		r := newRig(2)
		n := r.nodes[0]
		m := &wire.Range{Origin: n.peer.ID, Epoch: wire.PastEpoch, Memory: n.context.process}
		m.SetItems(runs{{After: c.remembered - 1, To: c.remembered}}.encode(0), 1, nil)
		r.say(1, 0, m)
		if used, outdated := n.Outdated(); outdated != (c.want > 0) || outdated && used != c.want {
			t.Errorf("others remember epoch %d: outdated is %t, after %d, want %d", c.remembered, outdated, used, c.want)
		}
	}
}
