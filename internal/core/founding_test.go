package core

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// begin starts the first sync of a machine, and joins it through its seeds.
func (n *mesh) begin(i int, how CatchUp, seeds ...int) int {
	var addrs []netip.AddrPort
	for _, seed := range seeds {
		addrs = append(addrs, newPerson(seed).addr)
	}
	n.step(i, &Seeds{Addrs: addrs}, &how)
	n.join(i, seeds...)
	return i
}

func (n *mesh) isLoaded(i int) bool { return n.machines[i].Loading().Err == nil }

func (n *mesh) addFounder() int { return n.begin(n.add(0), CatchUp{}) }

// lose drops all messages of some types.
func (n *mesh) lose(types ...wire.Type) {
	n.edit = func(_, _ int, t wire.Type, message []byte) []byte {
		if slices.Contains(types, t) {
			return nil
		}
		return message
	}
}

func TestAMemberWhoseStateIsUnknownIsNoSource(t *testing.T) {
	n := &mesh{t: t}
	n.lose(wire.TypeSyncState)
	joiner := n.begin(n.add(0), CatchUp{}, n.addFounder())
	n.run(2 * catchup.Patience)
	if n.isLoaded(joiner) {
		t.Error("the joiner is ready on a guess")
	}
	n.lose()
	n.run(10 * time.Second)
	if !n.isLoaded(joiner) {
		t.Errorf("once states arrive: %+v", n.machines[joiner].Loading())
	}
}

// A member that has saved nothing of a cluster does not wait for it after a crash.
func TestNoMemberSavesAFoundingBeforeItsFounder(t *testing.T) {
	for _, diskHangs := range []bool{false, true} {
		n := &mesh{t: t}
		founder, other := n.add(0), n.add(0)
		n.step(other, &Seeds{Lookup: catchup.Unresolved}, &CatchUp{Saves: true}, &Write{Change: facts.Change{Key: "k", Value: "v"}})
		n.begin(founder, CatchUp{Saves: true}, other)
		n.begin(other, CatchUp{Saves: true}, founder)
		n.run(450 * time.Millisecond)
		if !n.isLoaded(founder) {
			founder, other = other, founder
		}
		if saved := n.machines[other].Loading().Saved; !n.isLoaded(founder) || saved != (catchup.Saved{}) {
			t.Fatalf("the founder is loaded: %t; the other node saves %+v", n.isLoaded(founder), saved)
		}
		if diskHangs {
			n.run(300 * time.Millisecond)
		} else {
			n.step(founder, FoundingSaved{})
		}
		n.run(100 * time.Millisecond)
		if got, want := n.machines[other].Loading(), n.machines[founder].Loading(); got != want {
			t.Errorf("the other node: %+v; the founder: %+v", got, want)
		}
	}
}
