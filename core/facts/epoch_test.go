package facts

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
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
		m := &wire.Range{Origin: n.peer.ID, Epoch: wire.PastEpoch, Memory: n.context.memory}
		m.SetItems(runs{{After: c.remembered - 1, To: c.remembered}}.encode(0), 1, nil)
		r.say(1, 0, m)
		if used, outdated := n.Outdated(); outdated != (c.want > 0) || outdated && used != c.want {
			t.Errorf("others remember epoch %d: outdated is %t, after %d, want %d", c.remembered, outdated, used, c.want)
		}
	}
}

// lateRange lets the last of three nodes write a key that no other node gets, and returns the range that has it.
// The first node has something to forget.
func lateRange(r *rig) parcel {
	writer := r.nodes[2]
	writer.put(r.now, Change{Key: "early", Value: "1"})
	r.nodes[0].put(r.now, Change{Key: "gone"})
	r.nodes[0].erase(r.now, "gone")
	r.settle(2)
	writer.put(r.now, Change{Key: "late", Value: "1"})
	writer.out.Reset()
	r.nodes[0].Compare(r.now, writer.peer)
	r.gather(0, 0)
	r.deliver(r.wire[0])
	r.gather(2, 2)
	late := r.wire[1]
	r.wire = nil
	return late
}

// beginRound lets a node begin a round, of which the others hear nothing.
func (r *rig) beginRound(n *node) {
	r.now = r.now.Add(2 * roundEvery)
	n.Tick(r.now)
	n.out.Reset()
}

// A range waits in the network while its sender restarts. Readers do not see a write that the round could give up.
func TestARoundKeepsOutLateWritesOfAFormerProcess(t *testing.T) {
	for name, c := range map[string]struct{ inRound, onDisk, stays bool }{
		"before the round":              {stays: true},
		"in the round":                  {inRound: true},
		"in the round, and on its disk": {inRound: true, onDisk: true, stays: true},
	} {
		r := newRig(3)
		late := lateRange(r)
		if !c.onDisk {
			r.again(2, 2)
		}
		r.nodes[2].SetEpoch(r.now, 2)
		r.nodes[2].out.Reset()
		if c.inRound {
			r.beginRound(r.nodes[0])
		}
		r.deliver(late)
		if shown := r.nodes[0].Lookup("late") != nil; shown == c.inRound {
			t.Errorf("%s: readers see the write at once: %t", name, shown)
		} else if counted := r.nodes[0].drops[dropLate] > 0; counted == shown {
			t.Errorf("%s: a drop is counted: %t", name, counted)
		}
		r.settle(60)
		for i, n := range r.nodes {
			if stays := n.Lookup("late") != nil; stays != c.stays || n.Lookup("early") == nil {
				t.Errorf("%s: %d holds %q", name, i, n.values())
			}
		}
	}
}

// A writer that takes no part in a round cannot name its writes. They are taken when the round has stood still.
func TestARoundThatStandsStillKeepsOutNoWrite(t *testing.T) {
	r := newRig(3)
	late := lateRange(r)
	r.nodes[2].SetEpoch(r.now, 2)
	r.beginRound(r.nodes[0])
	r.now = r.now.Add(roundEvery)
	r.deliver(late)
	if r.nodes[0].Lookup("late") == nil {
		t.Error("the write is still kept out")
	}
}

// A round names no epoch that is long over, and a new node has to load those, too.
func TestARoundKeepsNoOldEpochFromANewNode(t *testing.T) {
	r := newRig(3)
	writer := r.nodes[2]
	for i := range 100 { // for several ranges
		writer.put(r.now, Change{Key: fmt.Sprint(i), Value: strings.Repeat("v", 4000)})
	}
	writer.SetEpoch(r.now, 2)
	writer.out.Reset()
	r.nodes[0].cfg.Alive = func(id member.NodeID, epoch member.Epoch) bool { return id != writer.peer.ID || epoch == 2 }
	n := r.again(0, 1)
	n.put(r.now, Change{Key: "gone"})
	n.erase(r.now, "gone")
	r.beginRound(n) // the first one is put off
	r.beginRound(n)
	if n.round.parts == nil || n.round.done {
		t.Fatal("no round is under way")
	}
	n.Compare(r.now, writer.peer)
	r.gather(0, 0)
	for steps := 0; len(r.wire) > 0 && steps < 100; steps++ {
		p := r.wire[0]
		r.wire = r.wire[1:]
		r.deliver(p)
		r.gather(p.to, p.to)
	}
	if dropped := n.drops[dropLate]; dropped > 0 || n.count() != 100 {
		t.Errorf("it has %d keys, and has dropped %d ranges", n.count(), dropped)
	}
}
