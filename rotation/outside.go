package rotation

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/view"
)

// This file decides whether a node is locked out of its cluster. It may then be talking to an expelled node, so an agent
// stops being ready. Anybody can refuse a handshake, so a refusal alone never locks a node out.

var errBarred = errors.New("the members refuse this node, since it was expelled")

// lacks returns the key that the cluster uses and this node does not have; zero if there is none. A node that reaches most
// members is inside, unless it knows of an expulsion that has left it behind.
func (k *Keyring) lacks() seal.KeyID {
	id, lacked := door.Inside.LackedKey(k.node)
	if !lacked || !k.machine.trusts(id) { // the other node is behind
		return seal.KeyID{}
	}
	if k.machine.expels(id) || id == k.missedKey || (!k.refusedAt.IsZero() && k.cutOff()) {
		return id
	}
	return seal.KeyID{}
}

// onRefusal is [seal.Returns].Refused.
func (k *Keyring) onRefusal(by member.NodeID, key seal.KeyID, text []byte) {
	k.mu.Lock()
	defer k.mu.Unlock()
	m, n := k.machine, note{}
	k.refusedAt = time.Now()
	switch {
	case json.Unmarshal(text, &n) != nil:
	case n.Expelled && m.holds(&n, m.ring):
		k.isBarred = true
	case m.wants(key, n.Used) && m.missed(&n) && m.wasInside(by, k.node.Members()):
		k.missedKey = key
	}
	k.noteOutside()
}

// wasInside reports whether this member remembers a node, and has not left it behind.
func (m *machine) wasInside(id member.NodeID, members []view.Member) bool {
	return !m.shutOut(id) && containsMember(m.remembered(members), id)
}

// noteOutside lets callers that must not block see whether the node is locked out.
func (k *Keyring) noteOutside() {
	isOld := !k.refusedAt.IsZero() && time.Since(k.refusedAt) >= settling
	if isOld && !k.cutOff() { // otherwise the next partition would lock the node out
		k.refusedAt = time.Time{}
	}
	k.isBarred = k.isBarred && k.cutOff()
	switch key := k.lacks(); {
	case key != seal.KeyID{}:
		k.outside.Store(new(fmt.Errorf("%w: %s", door.ErrRefused, key)))
	case k.isBarred:
		k.outside.Store(&errBarred)
	default:
		k.outside.Store(nil)
	}
}
