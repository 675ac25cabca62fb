package rotation

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/view"
)

// No member gives a key to an expelled node, but the node may read one in a file that it shares with them. It is then
// a holder. This file has three defenses:
//
//   - Members keep the key of an expulsion out of the operator's file, if they have another place for it.
//   - They refuse the node's ID, whatever key it proves.
//   - They tell each other which key it has proven. The expulsion is unfinished until that key is replaced, since a
//     holder can decrypt datagrams, and join under another ID.

// readWait is how long an expelled node takes to read a key in a shared file, and to show that in its account.
const readWait = 2 * lookEvery

// isPrivate reports whether a ring has the key of an expulsion, which the operator's file lacks. clean is as exclusions.Clean.
func (m *machine) isPrivate(ring *seal.Ring, clean []seal.KeyID) bool {
	return slices.ContainsFunc(ring.KeyIDs(), func(id seal.KeyID) bool {
		isOfExpulsion := m.expels(id) || slices.Index(clean, id) == 0
		return isOfExpulsion && !slices.Contains(m.filed, id)
	})
}

// save makes a ring durable.
func (k *Keyring) save(ring *seal.Ring, clean []seal.KeyID) error {
	if k.cfg.SavePrivate != nil && k.machine.isPrivate(ring, clean) {
		return k.cfg.SavePrivate(ring)
	}
	return k.cfg.Save(ring)
}

// mayRead reports whether a node that is being expelled runs, and a recipient may have saved the new key where it reads keys.
func (m *machine) mayRead(members []view.Member) bool {
	shares := func(mem view.Member) bool { return m.peers[mem.ID] != nil && !m.peers[mem.ID].private }
	runs := func(mem view.Member) bool { return mem.Live() && m.expelled(mem.ID) }
	isShared := !m.private || slices.ContainsFunc(m.among(m.Recipients, members), shares)
	return isShared && slices.ContainsFunc(members, runs)
}

// barred returns the nodes with which this member exchanges nothing. A node that is being expelled stays a member until
// the new key is in use. Otherwise an intruder could prevent its own expulsion by beginning another one.
func (m *machine) barred() (ids nodeSet) {
	for _, b := range m.Bans {
		hasBegun := !m.pending() || m.plan[b.Key] > installed
		if b.Expelled && !b.Lifted && hasBegun && b.Node != m.self {
			ids = ids.with(b.Node)
		}
	}
	return ids
}

// barredAtStart returns what barred has returned at the end of the last run. Its arguments are those of [Exposed].
func barredAtStart(remembered []byte, ring *seal.Ring) nodeSet {
	m := newMachine(ring, nil)
	if Exposed(remembered, ring) || m.recall(remembered) != nil {
		return nil
	}
	return m.barred()
}

// bar makes the node refuse the barred nodes, and notes the keys that these have proven.
func (k *Keyring) bar() {
	for _, p := range door.Inside.SetExpelled(k.node, k.machine.barred()) {
		k.machine.noteHolder(p.Node, p.Key)
	}
}

// isPresent reports whether this member has a key, and no expelled node should.
func (m *machine) isPresent(key seal.KeyID) bool { return m.has(key) && m.trusts(key) }

// isHolder reports whether a node is expelled, and has proven a present key.
func (m *machine) isHolder(id member.NodeID) bool {
	return m.any(func(b *ban) bool { return b.Expelled && b.Node == id && m.isPresent(b.Proven) })
}

// noteHolder records that a node has proven a key, if that makes it a holder.
func (m *machine) noteHolder(id member.NodeID, key seal.KeyID) {
	i := slices.IndexFunc(m.Bans, func(b ban) bool { return b.Expelled && !b.Lifted && b.Node == id })
	if i >= 0 && m.isPresent(key) && !m.isHolder(id) {
		m.Bans[i].Proven = key
	}
}

// holders returns the expelled nodes that have proven a present key, by name.
func (m *machine) holders(members []view.Member) []view.Member {
	if !m.any(func(b *ban) bool { return m.isPresent(b.Proven) }) {
		return nil
	}
	return byName(slices.DeleteFunc(slices.Clone(m.nameable(members)), func(mem view.Member) bool { return !m.isHolder(mem.ID) }))
}

// unfinished returns who keeps the expulsions from being finished after this member has removed the leaked keys.
func (m *machine) unfinished(members []view.Member) []Missing {
	missing := m.exposed(members)
	for _, mem := range m.holders(members) {
		missing = append(missing, Missing{mem, ReasonHolds})
	}
	return missing
}

// expelling reports whether [Keyring.Expel] has something left to do.
func (m *machine) expelling(members []view.Member) bool {
	return m.pending() || (m.guarded() && len(m.unfinished(members)) > 0)
}
