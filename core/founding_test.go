package core

import (
	"net/netip"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/core/catchup"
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

// A member that has saved nothing of a cluster does not wait for it after a crash.
func TestNoMemberSavesAFoundingBeforeItsFounder(t *testing.T) {
	for name, tt := range map[string]struct{ together, diskHangs bool }{
		"a founder without seeds": {},
		"two new nodes":           {together: true},
		"a disk that hangs":       {diskHangs: true},
	} {
		t.Run(name, func(t *testing.T) {
			n := &mesh{t: t}
			founder, other := n.add(0), n.add(0)
			if tt.together {
				n.step(other, &Seeds{Unresolved: true}, &CatchUp{Saves: true})
				n.begin(founder, CatchUp{Saves: true}, other)
			} else {
				n.begin(founder, CatchUp{Saves: true})
			}
			n.begin(other, CatchUp{Saves: true}, founder)
			n.run(450 * time.Millisecond)
			if !n.isLoaded(founder) {
				founder, other = other, founder
			}
			if saved := n.machines[other].Loading().Saved; !n.isLoaded(founder) || saved != (catchup.Saved{}) {
				t.Fatalf("the founder is loaded: %t; the other node saves %+v", n.isLoaded(founder), saved)
			}
			if !tt.diskHangs {
				n.step(founder, FoundingSaved{})
			}
			n.run(100 * time.Millisecond)
			if got, want := n.machines[other].Loading(), n.machines[founder].Loading(); got.Err != nil || got.Saved != want.Saved {
				t.Errorf("the other node: %+v; the founder: %+v", got, want)
			}
		})
	}
}
