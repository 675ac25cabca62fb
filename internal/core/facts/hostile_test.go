package facts

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// say makes a node receive a message as if another one had sent it.
func (r *rig) say(from, to int, m wire.Message) {
	r.deliver(parcel{from, to, wire.Append(nil, m)})
}

func runsOfAll(to uint64) wire.Runs { return runs{{To: to}}.encode(0) }

// Impossible claims of a member do not keep the others from writing, deleting and
// forgetting.
func TestLiesStopNobody(t *testing.T) {
	liar := member.NodeID{9, 5: 1}
	rangeOf := func(m wire.Range, known uint64, items ...wire.Item) *wire.Range {
		var encoded []byte
		for i := range items {
			encoded = m.AppendItem(encoded, &items[i])
		}
		m.SetItems(runsOfAll(known), 1, encoded)
		return &m
	}
	for name, lie := range map[string]func(r *rig) wire.Message{
		"a forgotten deletion from the end of time": func(*rig) wire.Message {
			return rangeOf(wire.Range{Origin: liar, Epoch: 1}, 1, wire.Item{
				Dot: wire.Dot{Origin: liar, Epoch: 1, Seq: 1}, Replaced: true, Tombstone: true, Time: ^uint64(0), Key: []byte("k"),
			})
		},
		"all epochs of the node are over, those to come as well": func(r *rig) wire.Message {
			n := r.nodes[0]
			return rangeOf(wire.Range{Origin: n.peer.ID, Epoch: wire.PastEpoch, Memory: n.context.process}, wire.SeqMax)
		},
		"a round that knows a writer of whom nobody has heard": func(r *rig) wire.Message {
			hash, members, _ := r.nodes[0].cfg.Members.Set()
			m := &wire.Round{Set: hash, Number: r.nodes[0].round.number + 1, Wall: 1, Members: make([]byte, (len(members)+7)/8)}
			e := wire.RoundEntry{Ref: 12345, Common: runs{}.encode(0), Some: runsOfAll(1)}
			m.SetEntries(wire.AppendRoundEntry(nil, &e, 0, 1))
			return m
		},
		"the last round of all": func(r *rig) wire.Message {
			hash, members, _ := r.nodes[0].cfg.Members.Set()
			return &wire.Round{Set: hash, Number: ^uint64(0), Wall: 1, Members: make([]byte, (len(members)+7)/8)}
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(3)
			n := r.nodes[0]
			n.put(r.now, Change{Key: "k", Value: "before"})
			r.settle(3)
			n.erase(r.now, "k")
			r.settle(60)
			r.say(1, 0, lie(r))
			for range 5 { // it may have to begin a new epoch
				r.settle(1)
				if epoch, outdated := n.Outdated(); outdated {
					n.SetEpoch(r.now, epoch+1)
				}
			}
			n.put(r.now, Change{Key: "k", Value: "after"})
			n.put(r.now, Change{Key: "gone", Value: "after"})
			n.erase(r.now, "gone")
			r.settle(400)
			for i, other := range r.nodes {
				if held := other.held(); !strings.HasPrefix(held, "k=after") || strings.Contains(held, "gone") || other.keys.garbage != 0 {
					t.Errorf("node %d holds %q, and %d records", i, held, other.keys.garbage)
				}
			}
		})
	}
}

// Records of writes that a range does not claim are of no use, and would never be
// forgotten.
func TestUnclaimedRecordsAreNotKept(t *testing.T) {
	r := newRig(2)
	n, liar := r.nodes[0], r.nodes[1].peer.ID
	m := wire.Range{Origin: liar, Epoch: 1}
	m.SetItems(runsOfAll(1), 1, m.AppendItem(nil, &wire.Item{Dot: wire.Dot{Origin: liar, Epoch: 1, Seq: 7}, Replaced: true, Key: []byte("junk")}))
	r.say(1, 0, &m)
	if kept := n.context.originOf(liar, 1).log.get(7); kept != nil || n.keys.garbage != 0 {
		t.Errorf("%v is kept, with %d records", kept, n.keys.garbage)
	}
}

// A list of dots may name more than a node can look at.
func TestALongListOfDotsIsCutShort(t *testing.T) {
	r := newRig(2)
	r.nodes[0].put(r.now, Change{Key: "k", Value: "v"})
	var all runs
	for at := uint64(10); len(all) < 200; at += dotsMax + 1 {
		all = append(all, wire.Run{After: at, To: at + dotsMax})
	}
	m := &wire.Dots{}
	m.SetList(appendVector(nil, r.nodes[0].own.ref, all))
	looked := 0
	r.nodes[0].context.eachDot(*m, func(*origin, uint64) bool {
		looked++
		return true
	})
	if looked != dotsMax {
		t.Errorf("%d dots were examined", looked)
	}
}

// A node that restarts from an old disk in a used epoch writes its leases again, and sees
// them.
func TestARenumberedLeaseIsSeen(t *testing.T) {
	r := newRig(2)
	epochs := map[member.NodeID]member.Epoch{r.nodes[0].peer.ID: 1, r.nodes[1].peer.ID: 1}
	for _, n := range r.nodes {
		n.cfg.Alive = func(id member.NodeID, e member.Epoch) bool { return epochs[id] == e }
		n.Store = New(1, n.cfg)
	}
	n := r.nodes[0]
	for i := range 5 {
		n.put(r.now, Change{Key: fmt.Sprint("former", i), Value: "v"})
	}
	r.settle(3)
	n.Store = New(r.now.Add(time.Second), n.cfg)
	n.put(r.now, Change{Key: "lease", Value: "mine", Lease: true})
	for range 5 {
		r.settle(1)
		if epoch, outdated := n.Outdated(); outdated {
			epochs[n.peer.ID] = epoch + 1
			n.SetEpoch(r.now, epoch+1)
			r.nodes[1].OnMember(n.peer.ID)
		}
	}
	for i, other := range r.nodes {
		if other.Lookup("lease") == nil {
			t.Errorf("node %d does not see the lease", i)
		}
	}
}
