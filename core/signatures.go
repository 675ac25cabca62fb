package core

import (
	"math/bits"
	"slices"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// This file is the part of metaSync that sends and obtains the signatures of whole states; see
// docs/internals/adr/0028-state-signature.md.

// unsignedStates are the members whose metadata has come without the signature of its state: as a rumor, through
// release 0.4, or from a member that has left entries out. This node asks for the signature until it has it.
type unsignedStates struct {
	queue []member.NodeID        // in the order in which to ask
	asks  map[member.NodeID]uint // its turns so far, for each member in queue
	next  Time                   // when to ask again
}

// signaturesMax is how many signatures are asked for in a probe period.
const signaturesMax = 8

// signed returns what tells a peer of an owner's metadata: the delta, with the signature of the state if that
// ends there and the peer reads it. The delta may be nil, and so may the result.
func (d *metaSync) signed(peer, owner member.NodeID, delta *wire.Delta) wire.Message {
	var state *wire.State
	ends := delta == nil || delta.To == delta.Latest
	if ends && d.swim.Supports(peer, wire.FeatureState) {
		state = d.metadata.State(owner)
	}
	switch {
	case state == nil && delta == nil:
		return nil
	case state == nil:
		return delta
	case delta != nil:
		state.Delta = *delta
	}
	return state
}

// sendSignature sends a contact the signature of this node's state. The join had none, since the release of
// the contact was not known.
func (d *metaSync) sendSignature(to Peer) {
	if state := d.metadata.State(d.swim.IDOf(0)); state != nil {
		d.out.Open(to.ID, to.Addr, to.Lane)
		d.out.Add(state)
	}
}

// noteUnsigned adds a member to the queue, if its signature is missing.
func (d *metaSync) noteUnsigned(id member.NodeID) {
	u := &d.unsigned
	if _, queued := u.asks[id]; queued || !d.lacksSignature(id) {
		return
	}
	if u.asks == nil {
		u.asks = make(map[member.NodeID]uint)
	}
	u.asks[id], u.queue = 0, append(u.queue, id)
}

func (d *metaSync) lacksSignature(id member.NodeID) bool {
	return d.metadata.Unsigned(id) && d.swim.Supports(id, wire.FeatureState)
}

// askSignatures asks for some signatures, once a period. That of a dead member may exist nowhere, so the pause
// between the requests for it doubles.
func (d *metaSync) askSignatures(now Time) {
	u := &d.unsigned
	if len(u.queue) == 0 || now < u.next || d.swim.Isolated(now) {
		return
	}
	u.next = now.Add(d.period)
	u.queue = slices.DeleteFunc(u.queue, func(id member.NodeID) bool {
		if d.lacksSignature(id) {
			return false
		}
		delete(u.asks, id)
		return true
	})
	turn := 0
	for asked := 0; turn < len(u.queue) && asked < signaturesMax; turn++ {
		id := u.queue[turn]
		if d.pending(id) || d.swim.Busy(now, id) {
			continue
		}
		if !d.swim.IsGone(id) || bits.OnesCount(u.asks[id]) <= 1 {
			d.askSignature(id, u.asks[id])
			asked++
		}
		u.asks[id]++
	}
	u.queue = append(u.queue[turn:], u.queue[:turn]...)
	if len(u.queue) == 0 {
		u.queue, u.asks = nil, nil
	}
}

// askSignature asks the owner and a random member in turn. If the owner is dead and entries may be missing, it
// asks for all entries, which prove themselves, and which release 0.4 can send, too.
func (d *metaSync) askSignature(id member.NodeID, turn uint) {
	addr, state, _ := d.swim.Reach(id)
	to := Peer{ID: id, Addr: addr}
	if state != member.Alive || turn%2 == 1 {
		c, _ := d.swim.Anybody()
		to = Peer{ID: c.ID, Addr: c.Addr}
	}
	g, v := d.metadata.Wanted(id)
	switch {
	case to.ID.IsZero():
	case state.Gone() && d.metadata.Doubtful(id):
		d.sendWant(to, id, g, 0)
	case d.swim.Supports(to.ID, wire.FeatureState):
		d.sendWant(to, id, g, v)
	}
}

// EachSigned calls visit with the records and the metadata of the other members, as a join would have them verified:
// the signed bytes, followed by the signature, valid during the call. The bytes are genuine. The signature of a state
// may have been accepted without a verification, since its writes had theirs.
func (m *Machine) EachSigned(visit func([]byte)) {
	for i := 1; i < m.swim.Len(); i++ {
		v := m.swim.Member(i)
		visit(slices.Concat([]byte(effect.DomainRecord), m.cfg.Cluster[:], []byte(v.Record)))
		if signed := m.metadata.Signed(v.ID); signed != nil {
			visit(signed)
		}
	}
}
