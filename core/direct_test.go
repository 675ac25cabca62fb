package core

import (
	"errors"
	"testing"

	"github.com/hearsay-gossip/hearsay/core/broadcast"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/wire"
)

// A member that runs the previous release silently skips a Direct message. So the sender
// checks the protocol version in that member's record.
func TestMembersOfProtocol1GetNoDirect(t *testing.T) {
	m := newMachine(t, 0)
	old, recent := newPerson(1), newPerson(2)
	for _, p := range []person{old, recent} {
		r := p.record(alive)
		if p == old {
			r.Protocol = 1
			r.Signature = p.keys.Sign(r.AppendSigned([]byte(effect.DomainRecord + string(noCluster[:]))))
		}
		m.Step(1, &Receive{From: p.peer(Datagram), Payload: payload(r)})
	}
	for who, want := range map[person]error{old: broadcast.ErrProtocol, recent: nil} {
		in := Send{To: who.id, Topic: "t"}
		if m.Step(2, &in); !errors.Is(in.Err, want) {
			t.Errorf("%s: %v, want %v", who.name, in.Err, want)
		}
		publish := Publish{Topic: "t", Filter: broadcast.Filter{Names: []string{string(who.name)}}}
		if m.Step(2, &publish); publish.Err != nil || (publish.Seq > wire.DirectSeq) != (want == nil) {
			t.Errorf("for %s alone: number %d, %v", who.name, publish.Seq, publish.Err)
		}
	}
}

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
