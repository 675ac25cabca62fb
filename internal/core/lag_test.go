package core

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/member"
)

// A caller that waits for a write to reach all members is notified when its node begins a new
// epoch and can no longer track the write.
func TestANewEpochEndsWhatWasCovered(t *testing.T) {
	p := newPair(t)
	for range 400 {
		p.tick()
	}
	in := &Write{Change: facts.Change{Key: "k", Value: "v"}}
	p.step(0, in)
	m := p.machines[0]
	before := m.Coverage()
	if m.Covered(in.Dot) == 0 {
		t.Fatal("the node's own write is not covered")
	}
	p.step(0, &Receive{From: newPerson(1).peer(Datagram), Payload: payload(newPerson(0).record(member.Claim{Epoch: 5, State: member.Alive}))})
	if m.Covered(in.Dot) != 0 || m.Coverage() == before {
		t.Errorf("covered by %d, coverage %d after %d", m.Covered(in.Dot), m.Coverage(), before)
	}
}
