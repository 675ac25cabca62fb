package rotation

import (
	"context"
	"crypto/hmac"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/view"
)

// This file is how a node that has no key in common with its cluster gets back in.
//
// Invariant: a running node replaces all its keys only with a note from a member, and gives up its data only if
// that note says that it was away during an expulsion. It may then have met the expelled node, or another one
// that has. Members can write in each other's names, so no filter tells that data from the rest.

// Exposed reports whether a node must start without the shared facts that it has saved, since they may come
// from an expelled node. remembered is [Config.Remembered], and ring is the ring to start with. It is true if a member
// that has the data has told the node of an expulsion that it had missed, and the node has none of its earlier keys any more.
func Exposed(remembered []byte, ring *seal.Ring) bool {
	var kept memo
	if json.Unmarshal(remembered, &kept) != nil || len(kept.Strayed) == 0 {
		return false
	}
	return !slices.ContainsFunc(ring.KeyIDs(), func(id seal.KeyID) bool { return slices.Contains(kept.Strayed, id) })
}

// note is what a member tells a node that it refuses, or gives a key.
type note struct {
	// Used is the stage of the key. Nodes that were away offer their keys, too, and the later one must win.
	Used      stage `json:"used"`
	Expulsion bool  `json:"expulsion,omitempty"` // the node has missed one
	// Proof is made with the key, for a node that has got that in another way. An expelled node cannot forge it.
	Proof []byte `json:"proof,omitempty"`
}

func (n *note) proof(secret seal.Key, to member.NodeID) []byte {
	return sign(secret, fmt.Sprint("hearsay missed expulsion ", n.Expulsion), to)
}

// holds reports whether a note was written for this node by a holder of a trusted key of a ring.
func (m *machine) holds(n *note, ring *seal.Ring) bool {
	return slices.ContainsFunc(ring.KeyIDs(), func(id seal.KeyID) bool {
		secret, _ := ring.Secret(id)
		return m.trusts(id) && hmac.Equal(n.Proof, n.proof(secret, m.self))
	})
}

// noteFor returns the note about a key for a node, or nil. A member that has not finished its initial sync may lack the
// bans and the data, so it only repeats that the node is on the list of an ordinary rotation.
func (m *machine) noteFor(to member.NodeID, key seal.KeyID, ready bool) []byte {
	n := note{Used: m.plan[key], Expulsion: len(m.cleared) > 0}
	i, listed := slices.BinarySearchFunc(m.awaited, to, byNode)
	if listed {
		n.Expulsion = m.awaited[i].Expulsion
	}
	n.Expulsion = n.Expulsion && !m.cleared.has(to)
	secret, has := m.ring.Secret(key)
	if ordinary := listed && !n.Expulsion; !has || !ready && !ordinary {
		return nil
	}
	n.Proof = n.proof(secret, to)
	return encodeJSON(n)
}

// tidyCleared notes who has shown a key since the last expulsion.
func (m *machine) tidyCleared(members []view.Member) {
	if len(m.cleared) == 0 && !slices.ContainsFunc(m.Bans, func(b ban) bool { return b.Expelled }) {
		return
	}
	cleared := nodeSet{m.self}
	for _, mem := range m.nameable(members) {
		if !m.pending() && (m.cleared.has(mem.ID) || m.trusted(m.peers[mem.ID])) {
			cleared = cleared.with(mem.ID)
		}
	}
	m.cleared = cleared
}

// wants reports whether an offered key is later than the primary one.
func (m *machine) wants(key seal.KeyID, used stage) bool {
	primary := m.ring.Primary()
	return used.isUsed() && used < stageTimeMax && !m.has(key) && (used > m.plan[primary] || !m.trusts(primary))
}

var errRestarting = errors.New("the node has a new key, and must start again")

// apart reports whether this node may be on the smaller side of a partition.
func (k *Keyring) apart() bool {
	f := k.node.Freshness()
	return f.Cause == hearsay.StaleMinority || f.Unmet != nil
}

// offer is [seal.Returns].Offer. While a step holds the lock, the node has to ask again.
func (k *Keyring) offer(to member.NodeID) ([]byte, bool) {
	if !k.mu.TryLock() {
		return nil, false
	}
	defer k.mu.Unlock()
	text := k.machine.noteFor(to, k.machine.ring.Primary(), k.node.Ready() == nil)
	return text, text != nil && k.machine.entitled(to)
}

// noteFor is [seal.Returns].Note.
func (k *Keyring) noteFor(to member.NodeID, key seal.KeyID) []byte {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.machine.noteFor(to, key, k.node.Ready() == nil)
}

// hearNote is [seal.Returns].Hear.
func (k *Keyring) hearNote(text []byte) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if n := (note{}); json.Unmarshal(text, &n) == nil {
		k.told = n
		k.enterByFile()
	}
}

// takeOffer is [seal.Returns].Take.
func (k *Keyring) takeOffer(from member.NodeID, key *seal.Ring, text []byte) {
	k.mu.Lock()
	defer k.mu.Unlock()
	m, id := k.machine, key.Primary()
	var n note
	if json.Unmarshal(text, &n) != nil {
		return
	}
	k.told = n
	if !m.wants(id, n.Used) || n.Expulsion && m.noRestart || m.refuses(from, false, id, k.node.Members(), k.apart()) != nil {
		k.enterByFile()
	} else if k.enter(key, n.Used, n.Expulsion) == nil {
		k.cfg.Logger.Info("ring key received after an absence", "key", id, "from", from)
	}
}

// enterByFile makes the node use the operator's file, if that has none of its keys, and one for which a member refuses it.
func (k *Keyring) enterByFile() {
	if k.foreign != nil && k.machine.holds(&k.told, k.foreign) {
		_ = k.enter(k.foreign, installed, k.told.Expulsion) // it publishes a failure, and the next refusal tries again
	}
}

// enter replaces all keys of this node. The cluster has none of them any more. Only nodes that it has left out
// may, and one of them may have added a key that no member would ever remove.
func (k *Keyring) enter(ring *seal.Ring, at stage, missedExpulsion bool) (err error) {
	m := k.machine
	if missedExpulsion && k.cfg.Restart != nil {
		err = k.restartWith(ring)
	} else {
		m.awaited, m.enrolled, m.strayed = nil, nil, nil // it may have missed the bans of these, and of those that have left
		m.former = slices.DeleteFunc(m.former, func(old view.Member) bool { return old.State == member.Left })
		if missedExpulsion {
			m.cleared = nodeSet{m.self}
		}
		err = k.commit(ring, m.plan.with(ring.Primary(), at))
	}
	if err != nil {
		k.fail(fmt.Errorf("install key %s: %w", ring.Primary(), err))
		return err
	}
	k.file, k.foreign = nil, nil
	k.catchUp()
	k.wake()
	return nil
}

// restartWith saves a ring for the next start, at which [Exposed] is true.
func (k *Keyring) restartWith(ring *seal.Ring) error {
	if k.restarts {
		return nil
	}
	k.machine.strayed = k.machine.ring.KeyIDs()
	err := k.remember(k.machine.plan)
	if err == nil && k.cfg.Save != nil {
		err = k.cfg.Save(ring)
	}
	if err != nil {
		return err
	}
	k.restarts = true
	k.cfg.Logger.Warn("a member was expelled while this node was away; it starts again without its shared facts", "key", ring.Primary())
	k.cfg.Restart()
	return nil
}

// giversAbout is how many members give the primary key to one that is owed it, in each look. One would do if
// none failed.
const giversAbout = 3

// giveOwed delivers the primary key to members that have returned without it.
func (k *Keyring) giveOwed(ctx context.Context) {
	k.mu.Lock()
	if len(k.machine.awaited) == 0 {
		k.mu.Unlock()
		return
	}
	members := k.node.Members()
	owed, id := k.machine.owed(members), k.machine.ring.Primary()
	k.mu.Unlock()
	for i := range owed {
		if rand.IntN(len(k.node.LiveMembers())+1) < giversAbout { //nolint:gosec // it only spreads the work
			_ = k.deliver(ctx, &owed[i], id) // the next look tries again
		}
	}
}

// waitedFor returns omit without [Dead] unless this node is current. Otherwise both sides of a partition
// could go on to keys of their own.
func (k *Keyring) waitedFor(omit Members) Members {
	if k.node.Freshness().Age == 0 {
		return omit
	}
	return slices.DeleteFunc(slices.Clone(omit), func(name string) bool { return name == Dead })
}
