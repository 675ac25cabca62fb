package facts

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// restart starts a node again with what it knows, in its next epoch.
func (r *rig) restart(i int) *node {
	n := r.nodes[i]
	st, cfg := n.State(), n.cfg
	cfg.Epoch, cfg.State = n.own.epoch+1, st.Records()
	n.Store = New(r.now, cfg)
	return n
}

// closeEpoch closes an epoch of a writer at this node, as release 0.4 did after a round.
func (n *node) closeEpoch(writer *node, epoch uint64) {
	n.context.learn(n.context.originOf(writer.peer.ID, wire.PastEpoch), wire.Run{After: epoch - 1, To: epoch})
}

// without runs f while the others have forgotten the nodes from the given one on.
func (r *rig) without(first int, f func()) {
	all := r.nodes
	r.nodes = all[:first]
	f()
	r.nodes = all
}

// cleanUp makes the members hold rounds, and waits for their end.
func (r *rig) cleanUp(t *testing.T) {
	t.Helper()
	r.nodes[0].put(r.now, Change{Key: "garbage"})
	r.nodes[0].erase(r.now, "garbage")
	r.settle(100)
	if slices.ContainsFunc(r.nodes, (*node).Forgetting) {
		t.Fatal("a deletion is not forgotten")
	}
}

func (r *rig) wantValues(t *testing.T, want string) {
	t.Helper()
	for i, n := range r.nodes {
		if got := n.values(); got != want {
			t.Errorf("node %d holds %q, want %q", i, got, want)
		}
	}
}

// The others have forgotten a writer and the member that has its last writes. Only the latter returns.
func TestALateWriteMergesByItsTime(t *testing.T) {
	r := newRig(5)
	holder, writer := r.nodes[3], r.nodes[4]
	for _, key := range []string{"deleted", "deleted later", "replaced", "replaced later"} {
		writer.put(r.now, Change{Key: key, Value: "first"})
	}
	r.settle(3)
	writer.erase(r.now, "deleted")
	for _, key := range []string{"deleted later", "new", "replaced", "replaced later"} {
		writer.put(r.now, Change{Key: key, Value: "late"})
	}
	r.gather(4, 3)
	for _, p := range r.wire {
		r.deliver(p)
	}
	r.wire, r.nodes = nil, r.nodes[:4]
	holder.out.Reset()
	r.without(3, func() {
		r.settle(3)
		r.nodes[0].erase(r.now, "deleted later")
		r.nodes[0].put(r.now, Change{Key: "replaced later", Value: "last"})
		r.cleanUp(t)
	})
	r.cleanUp(t)
	r.wantValues(t, "new=late replaced=late replaced later=last")
}

// If the writer returns, it renews them.
func TestTheLeasesOfAForgottenWriterEndLikeExpiredValues(t *testing.T) {
	r := newRig(4)
	for _, n := range r.nodes {
		n.cfg.Alive = func(id member.NodeID, _ member.Epoch) bool { return int(id[0]) <= len(r.nodes) }
	}
	writer := r.nodes[3]
	r.nodes[0].put(r.now, Change{Key: "lease", Value: "replaced"})
	r.settle(3)
	writer.put(r.now, Change{Key: "lease", Value: "1", Lease: true})
	writer.put(r.now, Change{Key: "value", Value: "1"})
	r.settle(3)
	r.without(3, func() {
		for _, n := range r.nodes {
			n.OnMember(writer.peer.ID)
		}
		r.settle(100)
		for i, n := range r.nodes {
			if n.keys.Len() != 1 || n.Stats().Divergences > 0 {
				t.Errorf("node %d keeps %d keys, and counts %d divergences", i, n.keys.Len(), n.Stats().Divergences)
			}
		}
	})
	for _, n := range r.nodes {
		n.OnMember(writer.peer.ID)
	}
	writer.put(r.now, Change{Key: "then", Value: "1"})
	r.cleanUp(t)
	r.wantValues(t, "lease=1 then=1 value=1")
	if _, outdated := writer.Outdated(); outdated {
		t.Error("the writer cannot go on in its epoch")
	}
}

// The members that have closed the epoch are upgraded since, and cannot tell what they have given up.
func TestAWriteOfAClosedEpochEmptiesNoKey(t *testing.T) {
	r := newRig(4)
	holder, writer := r.nodes[2], r.nodes[3]
	r.nodes[0].put(r.now, Change{Key: "k", Value: "first"})
	r.settle(3)
	writer.put(r.now, Change{Key: "k", Value: "late"})
	r.deliver(parcel{3, 2, writer.Lookup("k").AppendWrite(nil)})
	holder.out.Reset()
	r.nodes = r.nodes[:3]
	r.without(2, func() {
		r.nodes[0].closeEpoch(writer, 1)
		r.settle(3)
	})
	r.cleanUp(t)
	r.wantValues(t, "k=late")
}

// A value from a clock that was ahead is deleted, and its key written again after many other deletions. Then a
// node returns with the first value.
func TestADeadValueFromTheFutureEmptiesNoKey(t *testing.T) {
	r := newRig(4)
	for _, n := range r.nodes {
		n.cfg.Limits.Forgotten = 2
	}
	r.nodes[1].SetWall(r.now, wall+int64(8*time.Hour))
	r.nodes[1].put(r.now, Change{Key: "k", Value: "old"})
	r.nodes[1].SetWall(r.now, wall+int64(r.now))
	r.settle(3)
	r.without(3, func() {
		r.nodes[0].erase(r.now, "k")
		for range 4 {
			r.cleanUp(t)
		}
		r.nodes[0].put(r.now, Change{Key: "k", Value: "new"})
		r.settle(3)
	})
	r.cleanUp(t)
	r.wantValues(t, "k=new")
}

func TestADeletedLeaseIsRenewedOnlyOnce(t *testing.T) {
	r := newRig(2)
	n := r.nodes[1]
	n.put(r.now, Change{Key: "k", Value: "v", Lease: true})
	for _, want := range []string{"k=v", ""} {
		if r.say(0, 1, n.verdict("k", wire.FateDead)); n.values() != want {
			t.Errorf("the writer holds %q, want %q", n.values(), want)
		}
	}
}

// A host starts twice eight hours ahead, and is corrected.
func TestACorrectedClockKeepsOutNoWrite(t *testing.T) {
	r := newRig(2)
	n := r.nodes[1]
	n.cfg.Wall += int64(8 * time.Hour)
	r.restart(1).put(r.now, Change{Key: "own"})
	r.restart(1).SetWall(r.now, wall+int64(r.now))
	r.now = r.now.Add(time.Second)
	if r.deliver(rumorsOf(r, "k")[0]); n.Lookup("k") == nil {
		t.Error("the node ignores a new write")
	}
}

func TestADeletionIsKeptWhileAnOlderWriteIsOnItsWay(t *testing.T) {
	r := newRig(2)
	n := r.nodes[0]
	n.put(r.now, Change{Key: "k", Value: "first"})
	r.settle(1)
	r.loses = func(to int, _ *wire.Range) bool { return to == 0 }
	r.nodes[1].put(r.now, Change{Key: "k", Value: "late"})
	r.nodes[1].out.Reset()
	r.settle(1)
	n.erase(r.now, "k")
	r.settle(int(3 * roundEvery / time.Second))
	if _, kept := n.keys.Get("k"); !kept {
		t.Error("the deletion is forgotten")
	}
	r.loses = nil
	r.cleanUp(t)
	r.wantValues(t, "")
}

func TestAReplacedWriteComesWithTheOneThatReplacedIt(t *testing.T) {
	r := newRig(3)
	r.without(2, func() {
		r.nodes[0].put(r.now, Change{Key: "k", Value: "first"})
		r.settle(1)
		r.nodes[1].put(r.now, Change{Key: "k", Value: "second"})
		r.settle(1)
	})
	r.loses = func(_ int, m *wire.Range) bool { return m.Origin == r.nodes[1].peer.ID }
	r.settle(1)
	r.wantValues(t, "k=second")
}

func TestOneFastClockDeletesNoValue(t *testing.T) {
	r := newRig(3)
	fast := r.nodes[2]
	r.nodes[0].put(r.now, Change{Key: "k", Value: "v", TTL: time.Hour})
	r.settle(1)
	fast.SetWall(r.now, wall+int64(r.now)+int64(2*time.Hour))
	r.settle(int(3 * roundEvery / time.Second))
	if fast.Lookup("k") != nil {
		t.Fatal("the value has not expired by the fast clock")
	}
	fast.SetWall(r.now, wall+int64(r.now))
	r.settle(3)
	for i, n := range r.nodes {
		if n.Lookup("k") == nil {
			t.Errorf("node %d has lost the value", i)
		}
	}
}

// One member takes part in no round.
func TestExpiredValuesGoThoughNoRoundEnds(t *testing.T) {
	r := newRig(3)
	r.nodes[2].cfg.Members = nil
	r.nodes[0].put(r.now, Change{Key: "k", Value: "v", TTL: time.Second})
	r.settle(int(roundMax / time.Second))
	if n := r.nodes[0].keys.expiredBytes; n > 0 {
		t.Errorf("%d expired bytes are held", n)
	}
}

// Release 0.4 hashes the members alone, and gives up epochs when a round ends.
func TestNoRoundIsSharedWithAnOldRelease(t *testing.T) {
	r := newRig(2)
	n := r.nodes[0]
	hash, _, _ := n.cfg.Members.Set()
	r.say(1, 0, &wire.Round{Set: hash, Number: 1, Wall: 1, Members: []byte{2}})
	if len(n.out.Sends) > 0 {
		t.Error("the node takes part")
	}
}

func TestRoundsDoNotGrowWithRestarts(t *testing.T) {
	r := newRig(3)
	for i := range 20 {
		r.nodes[1].put(r.now, Change{Key: fmt.Sprint(i)})
		r.settle(1)
		r.restart(1)
	}
	r.nodes[2].put(r.now, Change{Key: "0", Value: "again"})
	r.cleanUp(t)
	r.now = r.now.Add(time.Minute)
	r.cleanUp(t)
	for i, n := range r.nodes {
		if named := len(n.round.parts); named > 2 || n.count() != 20 {
			t.Errorf("node %d has %d keys, and its last round has named %d origins", i, n.count(), named)
		}
	}
}

func TestWritersCloseMoreEpochsOnceTheVectorIsLong(t *testing.T) {
	r := newRig(1)
	for range 5 {
		r.nodes[0].put(r.now, Change{Key: "k"})
		r.restart(0)
	}
	n := r.nodes[0]
	for _, c := range []struct{ others, want int }{{0, 5}, {openMany - 3, 3 + 1}, {openMany, 1 + 1}} { // ended epochs, and the past
		for epoch := range c.others {
			n.context.learn(n.context.originOf(member.NodeID{9}, member.Epoch(1+epoch)), wire.Run{To: 1})
		}
		n.context.closeOldEpochs(n.own.epoch)
		if got := n.context.countOpen() - c.others; got != c.want {
			t.Errorf("beside %d other origins, the node has %d in the vector, want %d", c.others, got, c.want)
		}
	}
}
