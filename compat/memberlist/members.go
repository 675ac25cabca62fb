package memberlist

import (
	"cmp"
	"slices"
	"sync"
)

// listing is what [Memberlist.Members] returns. It shows a change only after the [EventDelegate]
// was told of it: programs wait for a change of the members, and then read what their delegate has
// written.
type listing struct {
	mu     sync.Mutex
	nodes  map[string]*Node // by name
	sorted []*Node          // nil: to be made
}

// put takes a node as it is now.
func (l *listing) put(n *Node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sorted = nil
	if n.State == StateDead || n.State == StateLeft {
		delete(l.nodes, n.Name)
		return
	}
	if l.nodes == nil {
		l.nodes = make(map[string]*Node)
	}
	l.nodes[n.Name] = n
}

// all returns the nodes by name. The slice must not be changed.
func (l *listing) all() []*Node {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sorted == nil {
		l.sorted = make([]*Node, 0, len(l.nodes))
		for _, n := range l.nodes {
			l.sorted = append(l.sorted, n)
		}
		slices.SortFunc(l.sorted, func(a, b *Node) int { return cmp.Compare(a.Name, b.Name) })
	}
	return l.sorted
}

// Members returns the live members, this node included, by name. Those that are suspected
// are among them.
func (m *Memberlist) Members() []*Node { return slices.Clone(m.listing.all()) }

// NumMembers returns the number of live members, this node included.
func (m *Memberlist) NumMembers() (alive int) { return len(m.listing.all()) }

// LocalNode returns this node.
func (m *Memberlist) LocalNode() *Node {
	m.roster.mu.RLock()
	defer m.roster.mu.RUnlock()
	return m.roster.self
}

// GetHealthScore returns the local health score: 0 is healthy, and higher is worse.
func (m *Memberlist) GetHealthScore() int { return m.node.Stats().Health }

// ProtocolVersion returns [Config.ProtocolVersion].
func (m *Memberlist) ProtocolVersion() uint8 { return m.config.ProtocolVersion }
