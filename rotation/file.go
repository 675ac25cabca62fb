package rotation

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/seal"
)

// The operator's file may stay as it was at the first start, for years. A plan forgets a removed key after a
// while, and a node that was away may never hear of its removal. That key would then look like a new one.
//
// Invariant: the file never brings back a key that has been in use, and that this node has dropped.

// noteFile takes the keys that the operator's file has now.
func (m *machine) noteFile(file *seal.Ring) {
	m.filed = file.KeyIDs()
	m.Served = slices.DeleteFunc(m.Served, func(id seal.KeyID) bool { return !slices.Contains(m.filed, id) })
	m.noteServed()
}

// noteServed notes which keys of the file have been in use, after a change of the file or the ring.
func (m *machine) noteServed() {
	for _, id := range m.filed {
		inUse := id == m.ring.Primary() || (m.has(id) && m.plan[id].isUsed())
		if (inUse || m.plan[id].isRemoved()) && !slices.Contains(m.Served, id) {
			m.Served = append(m.Served, id)
		}
	}
}

// spent reports whether a key of the file belongs to the past.
func (m *machine) spent(id seal.KeyID) bool {
	return m.plan[id].isRemoved() || (slices.Contains(m.Served, id) && !m.has(id))
}
