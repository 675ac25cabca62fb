package memberlist

import (
	"bytes"
	"cmp"
	"maps"
	"slices"
	"sync"
)

// listing has the nodes that the program gets. As in memberlist there is one [Node] for each member,
// which changes in place: programs keep the pointer. The rest of this package never reads them.
//
// [Memberlist.Members] shows a join or a leave only after the [EventDelegate] was told of it:
// programs wait for a change of the members, and then read what their delegate has written. Meanwhile it
// waits, as for memberlist's lock: the delegate may have woken a worker that reads the members.
type listing struct {
	local *Node

	mu        sync.Mutex
	nodes     map[string]*Node // by name
	sorted    []*Node          // nil: to be made
	localMeta []byte           // a copy of local.Meta, to notice a write of the program
	telling   chan struct{}    // not nil from write to list, which closes it
	reentrant bool             // a reader has waited in vain, so the delegate itself reads, and none waits again
}

func newListing(self *Node) *listing {
	return &listing{local: self.clone(), localMeta: self.Meta, nodes: make(map[string]*Node)}
}

func (n *Node) clone() *Node {
	c := *n
	c.Addr, c.Meta = bytes.Clone(n.Addr), bytes.Clone(n.Meta)
	return &c
}

// write returns the program's node of a name, changed to equal n. It writes only fields that differ,
// since the program reads without a lock. It also reports whether the metadata is new.
func (l *listing) write(n *Node) (_ *Node, newMeta bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.telling = make(chan struct{})
	to := l.nodes[n.Name]
	if n.Name == l.local.Name {
		to, l.localMeta = l.local, n.Meta
	}
	if to == nil {
		return n.clone(), true
	}
	newMeta = !bytes.Equal(to.Meta, n.Meta)
	if newMeta {
		to.Meta = bytes.Clone(n.Meta)
	}
	if to.State != n.State {
		to.State = n.State
	}
	if !to.sameAddress(n) {
		to.Addr, to.Port = bytes.Clone(n.Addr), n.Port
	}
	if !to.equal(n) {
		to.PMin, to.PMax, to.PCur, to.DMin, to.DMax, to.DCur = n.PMin, n.PMax, n.PCur, n.DMin, n.DMax, n.DCur
	}
	return to, newMeta
}

// list adds a node of write to the members, or removes it.
func (l *listing) list(name string, n *Node, live bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	close(l.telling)
	l.sorted, l.telling = nil, nil
	if live {
		l.nodes[name] = n
	} else {
		delete(l.nodes, name)
	}
}

// edited returns what the program has written to the metadata of its own node since the last call.
func (l *listing) edited() (meta []byte, edited bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if bytes.Equal(l.local.Meta, l.localMeta) {
		return nil, false
	}
	l.localMeta = bytes.Clone(l.local.Meta)
	return l.localMeta, true
}

// awaitDelegate waits until the change is listed of which the delegate is being told.
func (l *listing) awaitDelegate() {
	l.mu.Lock()
	telling, reentrant := l.telling, l.reentrant
	l.mu.Unlock()
	if telling != nil && !reentrant && !closesWithin(telling, catchUpMax) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.reentrant = true
	}
}

// all returns the nodes by name. The slice must not be changed.
func (l *listing) all() []*Node {
	l.awaitDelegate()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sorted == nil {
		l.sorted = slices.AppendSeq(make([]*Node, 0, len(l.nodes)), maps.Values(l.nodes))
		slices.SortFunc(l.sorted, func(a, b *Node) int { return cmp.Compare(a.Name, b.Name) })
	}
	return l.sorted
}

// tell queues a change for the program.
func (m *Memberlist) tell(c change) {
	if c.rival != nil {
		m.notifier.tell(func() {
			m.log.Error("two nodes have one name", "node", c.node.Name, "existing", c.node.Address(), "other", c.rival.Address())
			if d := m.config.Conflict; d != nil {
				d.NotifyConflict(c.node.clone(), c.rival.clone())
			}
		})
		return
	}
	m.count(metricAlive, !m.dual && c.kind != NodeLeave)
	m.count(metricDead, !m.dual && c.kind == NodeLeave)
	m.notifier.tell(func() {
		n, newMeta := m.listing.write(c.node)
		isEvent := newMeta || c.kind != NodeUpdate
		if d := m.config.Events; d != nil && isEvent {
			[...]func(*Node){NodeJoin: d.NotifyJoin, NodeLeave: d.NotifyLeave, NodeUpdate: d.NotifyUpdate}[c.kind](n)
		}
		m.listing.list(c.node.Name, n, c.kind != NodeLeave)
	})
}

// size returns the number of members in the roster, and 1 for this node.
func (m *Memberlist) size() int { return view(m, func() int { return m.roster.shown + 1 }) }

// Members returns the live members, this node included, by name. Those that are suspected
// are among them.
func (m *Memberlist) Members() []*Node { return slices.Clone(m.listing.all()) }

// NumMembers returns the number of live members, this node included.
func (m *Memberlist) NumMembers() (alive int) { return len(m.listing.all()) }

// LocalNode returns this node. If the program changes its Meta, the cluster is told at the next
// exchange of states, such as that of a join.
func (m *Memberlist) LocalNode() *Node { return m.listing.local }

// GetHealthScore returns the local health score: 0 is healthy, and higher is worse.
func (m *Memberlist) GetHealthScore() int {
	if m.Protocol() == ProtocolHearsay {
		return m.node.Stats().Health
	}
	return view(m, m.old.Health)
}

// ProtocolVersion returns [Config.ProtocolVersion].
func (m *Memberlist) ProtocolVersion() uint8 { return m.config.ProtocolVersion }
