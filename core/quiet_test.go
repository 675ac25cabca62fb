package core

import (
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/core/catchup"
	"github.com/hearsay-gossip/hearsay/core/facts"
	"github.com/hearsay-gossip/hearsay/wire"
)

func (n *mesh) addFounder() int { return n.begin(n.add(0), CatchUp{}) }

func (n *mesh) addQuiet(seed int) int { return n.begin(n.add(0), CatchUp{Quiet: true}, seed) }

// hasSpoken reports whether a machine has published anything.
func (n *mesh) hasSpoken(i int) bool {
	_, version := n.machines[i].MetaVersion(newPerson(i).id)
	return version > 0
}

// lose drops all messages of some types.
func (n *mesh) lose(types ...wire.Type) {
	n.edit = func(_, _ int, t wire.Type, message []byte) []byte {
		if slices.Contains(types, t) {
			return nil
		}
		return message
	}
}

// These nodes are outside the mesh. The two questions of a fetch come from asker.
const asker, absent = 50, 51

func (n *mesh) beginFetchAt(i int) {
	d := new(wire.Digest)
	d.SetHashes(make([]byte, 8))
	n.step(i, &Receive{From: newPerson(asker).peer(Stream), Payload: payload(d)})
}

// endsFetchAt reports whether a machine answers the last question of a fetch.
func (n *mesh) endsFetchAt(i int) bool {
	want := payload(&wire.Vector{Want: true, Covered: wire.AllSlices})
	for _, p := range n.machines[i].Step(n.now, &Receive{From: newPerson(asker).peer(Stream), Payload: want}).Packets {
		for t := range wire.Messages(p.Payload) {
			if t == wire.TypeVector {
				return true
			}
		}
	}
	return false
}

// In a rush no fetch is answered in time, and the founder keeps getting records.
func TestARushOfQuietNodesLoadsWithoutMarks(t *testing.T) {
	n := &mesh{t: t}
	n.lose(wire.TypeEntries)
	founder := n.addFounder()
	for i := range 6 {
		n.addQuiet(i / 2) // some through the founder, and some through a node that is not loaded yet
		n.run(300 * time.Millisecond)
		if !n.isLoaded(founder) {
			t.Fatalf("after %d joins the founder is not loaded", i+1)
		}
	}
	n.run(2 * time.Second)
	for i := 1; i < len(n.machines); i++ {
		if !n.isLoaded(i) || n.hasSpoken(i) {
			t.Errorf("node %d is loaded: %t; it has published its state: %t", i, n.isLoaded(i), n.hasSpoken(i))
		}
	}
}

func TestAJoinIsNotAllIfSomethingMayBeMissing(t *testing.T) {
	write := &Write{Change: facts.Change{Key: "k", Value: "v"}}
	mark := &Put{Key: catchup.Key, Value: []byte(catchup.MarkStarting)}
	for name, join := range map[string]func(n *mesh) int{
		"nobody says that it is loaded": func(n *mesh) int { return n.addQuiet(n.add(0)) },
		"a loaded member comes after the join": func(n *mesh) int {
			i := n.addQuiet(n.add(0))
			n.join(n.addFounder(), i)
			return i
		},
		"roots show facts": func(n *mesh) int {
			n.lose(wire.TypeEntries, wire.TypeVector)
			n.step(n.addFounder(), write)
			return n.addQuiet(0)
		},
		"a vector shows facts": func(n *mesh) int {
			n.lose(wire.TypeRoots, wire.TypeRange, wire.TypeRelay, wire.TypeFactWrite)
			n.step(n.addFounder(), write)
			return n.addQuiet(0)
		},
		"the contact had a mark": func(n *mesh) int {
			founder, contact := n.addFounder(), n.add(0)
			n.join(contact, founder)
			n.step(contact, mark)
			i := n.addQuiet(contact)
			n.step(contact, &Delete{Key: catchup.Key})
			return i
		},
		"the mark of the contact comes late": func(n *mesh) int {
			contact := n.addQuiet(n.addFounder())
			i := n.addQuiet(contact)
			n.step(contact, Speak{})
			return i
		},
	} {
		t.Run(name, func(t *testing.T) {
			n := &mesh{t: t}
			n.lose(wire.TypeEntries)
			i := join(n)
			n.run(5 * time.Second)
			if n.isLoaded(i) {
				t.Error("it is loaded, although no fetch has ended")
			}
		})
	}
}

func TestAQuietNodeAnswersAFetchOnlyWhileItHasAll(t *testing.T) {
	roots := &Receive{From: newPerson(0).peer(Stream), Payload: payload(&wire.Roots{Context: 1})}
	for name, tt := range map[string]struct {
		joined    bool
		meanwhile Input
		answers   bool
	}{
		"its seed is away":             {false, Tick{}, false},
		"it speaks meanwhile":          {false, Speak{}, false},
		"its join had all":             {true, Tick{}, true},
		"it learns of facts meanwhile": {true, roots, false},
	} {
		t.Run(name, func(t *testing.T) {
			n := &mesh{t: t}
			n.lose(wire.TypeEntries)
			seed := absent
			if tt.joined {
				seed = n.addFounder()
			}
			i := n.addQuiet(seed)
			n.beginFetchAt(i)
			n.step(i, tt.meanwhile)
			if got := n.endsFetchAt(i); got != tt.answers || n.hasSpoken(i) == tt.answers {
				t.Fatalf("it answers: %t; it has published its state: %t", got, n.hasSpoken(i))
			}
			n.beginFetchAt(i)
			if !n.endsFetchAt(i) {
				t.Error("it refuses the next fetch")
			}
		})
	}
}

// A node that is no longer quiet answers fetches, so its mark must not wait for the rate of its decisions.
func TestABusyNodeSpeaksAtOnce(t *testing.T) {
	n := &mesh{t: t}
	i := n.addQuiet(absent)
	for range 100 {
		n.step(i, &Seeds{Unresolved: true})
	}
	n.step(i, Speak{})
	if !n.hasSpoken(i) {
		t.Error("it has no mark")
	}
}

// Only the end of a view says whether there are shared facts.
func TestHalfAViewIsNotPassedOnAsAll(t *testing.T) {
	for _, later := range []time.Duration{0, 12 * time.Second} { // while the join of the contact is open, and after it has failed
		n := &mesh{t: t}
		source := n.addSource(60_000)
		loaded := catchup.Saved{State: catchup.Loaded, Founding: catchup.Founding{Time: 1}}
		n.step(source, &Put{Key: catchup.SavedKey, Value: loaded.Append(nil)})
		n.edit = func(_, to int, t wire.Type, message []byte) []byte {
			if to == source && t != wire.TypeJoin && t != wire.TypeRecord {
				return nil
			}
			return message
		}
		contact := n.addQuiet(source)
		n.edit = func(from, to int, _ wire.Type, message []byte) []byte {
			if from == source || to == source {
				return nil
			}
			return message
		}
		n.run(later)
		i := n.addQuiet(contact)
		n.run(20 * time.Second)
		if n.isLoaded(i) {
			t.Errorf("a node that joins after %v is loaded", later)
		}
	}
}
