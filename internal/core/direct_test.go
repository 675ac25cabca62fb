package core

import (
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast"
	"github.com/hearsay-gossip/hearsay/internal/wire"
)

func TestANameThatNobodyKnownHasGoesToAll(t *testing.T) {
	m := newMachine(t, 0)
	p := newPerson(1)
	m.Step(1, &Receive{From: p.peer(Datagram), Payload: payload(p.record(alive))})
	for name, direct := range map[string]bool{"node1": true, "node0": true, "node9": false, "node*": false} {
		in := Publish{Topic: "t", Filter: broadcast.Filter{Names: []string{name}}}
		if m.Step(2, &in); in.Err != nil || (in.Seq > wire.DirectSeq) != direct {
			t.Errorf("%s: number %d, %v", name, in.Seq, in.Err)
		}
	}
}
