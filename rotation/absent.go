package rotation

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/view"
)

// This file decides who gets a key without an operator: a member that was away when it came into use.
//
// Invariant: such a node is on a list that was fixed at the member where an operator took the step, or named the node. No other
// member adds to it, since its own view may have nodes that joined with a leaked key later.
//
// The node proves its identity with its own key. If the previous ring key were enough, a leaked key would fetch its successor.

// Dead stands in the omitted [Members] of a step for all dead members that will get the key by
// themselves when they return. A node that may be on the smaller side of a partition ignores it.
const Dead = "(dead)"

const (
	// awaitFor is how long a member may be away and still get the key by itself. It is no longer than
	// banMemory, so a ban outlasts the right that it takes away. Without a limit, the node key on an old
	// disk would grant access forever.
	awaitFor = banMemory
	// absentMax bounds the list of one step, which takes a third of an account then.
	absentMax = 1024
	// awaitedMax bounds the nodes of all lists that a member keeps.
	awaitedMax = 4 * absentMax
	// grantedMax bounds the readmitted nodes in an account. Members that have read an entry keep it.
	grantedMax = 64
)

// absentees are the members that were away when a key came into use. The member that has taken the
// step publishes them for as long as it has the key.
type absentees struct {
	Key   seal.KeyID `json:"key"`
	Time  int64      `json:"time"` // seconds since 1970
	Nodes nodeSet    `json:"nodes"`
}

// awaited is a node that gets the primary key when it returns, unless it is banned by then.
type awaited struct {
	Node member.NodeID `json:"node"`
	Name string        `json:"name,omitempty"`
	Time int64         `json:"time"`
	// Expulsion: the key that it has missed is that of an expulsion.
	Expulsion bool `json:"expulsion,omitempty"`
}

func byNode(a awaited, id member.NodeID) int { return a.Node.Compare(id) }

// enroll notes who is a member when the ring gets a key.
func (m *machine) enroll(next *seal.Ring, members []view.Member) {
	if !every(next.KeyIDs(), m.has) {
		m.Enrolled = setOf(m.others(members, func(mem *view.Member) bool { return m.inside(mem.ID) }))
	}
}

// inside reports whether nothing speaks against giving a member the next key.
func (m *machine) inside(id member.NodeID) bool { return !m.shutOut(id) && m.proves(id) }

// expect adds to the list of a key the candidates that lack it, and are not banned. If there are too
// many, those that went last have the best chance to return.
func (m *machine) expect(key seal.KeyID, candidates []view.Member, now time.Time) {
	away := slices.DeleteFunc(slices.Clone(candidates), func(mem view.Member) bool {
		return m.banned(mem.ID) || m.needsOperator(mem.ID, m.expels(key)) || m.peers[mem.ID].has(key)
	})
	if len(away) == 0 {
		return
	}
	slices.SortStableFunc(away, func(a, b view.Member) int { return b.Since.Compare(a.Since) })
	if m.Absent == nil || m.Absent.Key != key {
		m.Absent = &absentees{Key: key, Time: now.Unix()}
	}
	for _, mem := range away[:min(len(away), absentMax-len(m.Absent.Nodes))] {
		m.Absent.Nodes = m.Absent.Nodes.with(mem.ID)
	}
	m.await(m.Absent)
}

// expectEnrolled fixes the list of a key that an operator puts to use.
func (m *machine) expectEnrolled(key seal.KeyID, members []view.Member, now time.Time) {
	m.expect(key, m.others(members, func(mem *view.Member) bool { return m.Enrolled.has(mem.ID) }), now)
}

var errAwaited = errors.New("it fetches the key by itself when it reaches a member within 30 days")

// grant lets a node fetch the primary key, though it was left out of keys so far. It lifts no expulsion.
func (m *machine) grant(to *view.Member, now time.Time) {
	m.lift(func(b *ban) bool { return b.Node == to.ID && !b.Expelled })
	list := absentees{Key: m.ring.Primary(), Time: now.Unix(), Nodes: nodeSet{to.ID}}
	m.Granted = append(slices.DeleteFunc(m.Granted, func(old absentees) bool { return old.Nodes.has(to.ID) }), list)
	m.Granted = m.Granted[max(0, len(m.Granted)-grantedMax):]
	m.await(&list)
	m.tidyAwaited([]view.Member{*to}, now) // for its name
}

// await adds the nodes of a list to those that get the key.
func (m *machine) await(list *absentees) {
	for _, id := range list.Nodes[:min(len(list.Nodes), absentMax)] {
		i, found := slices.BinarySearchFunc(m.Awaited, id, byNode)
		if !found {
			m.Awaited = slices.Insert(m.Awaited, i, awaited{Node: id})
		}
		if a := &m.Awaited[i]; a.Time <= list.Time {
			a.Time, a.Expulsion = list.Time, m.expels(list.Key)
		}
	}
}

// tidyAwaited forgets the nodes that were away for too long, and notes the names of the others, by which an
// operator can still expel them when they are no longer listed.
func (m *machine) tidyAwaited(members []view.Member, now time.Time) {
	oldest := now.Add(-awaitFor).Unix()
	ended := func(list absentees) bool { return list.Time < oldest || !m.has(list.Key) || !m.trusts(list.Key) }
	if m.Absent != nil && ended(*m.Absent) {
		m.Absent = nil
	}
	m.Granted = slices.DeleteFunc(m.Granted, ended)
	if len(m.Awaited) == 0 {
		return
	}
	m.Awaited = slices.DeleteFunc(m.Awaited, func(a awaited) bool { return a.Time < oldest })
	if len(m.Awaited) > awaitedMax {
		slices.SortStableFunc(m.Awaited, func(a, b awaited) int { return cmp.Compare(b.Time, a.Time) })
		m.Awaited = m.Awaited[:awaitedMax]
		slices.SortFunc(m.Awaited, func(a, b awaited) int { return byNode(a, b.Node) })
	}
	for _, mem := range m.remembered(members) {
		if i, found := slices.BinarySearchFunc(m.Awaited, mem.ID, byNode); found {
			m.Awaited[i].Name = mem.Name
		}
	}
}

// nameable returns the nodes that an operator can name in a step: the remembered, awaited and expelled ones.
func (m *machine) nameable(members []view.Member) []view.Member {
	stopped := slices.Clip(m.Awaited)
	for _, b := range m.Bans {
		if b.Expelled && !b.Lifted {
			stopped = append(stopped, awaited{Node: b.Node, Name: b.Name, Time: b.Time})
		}
	}
	return withStopped(m.remembered(members), stopped)
}

// onceBanned returns the nodes of all bans. One that was pardoned may be known in no other way.
func (m *machine) onceBanned() (nodes []view.Member) {
	for _, b := range m.Bans {
		nodes = withStopped(nodes, []awaited{{Node: b.Node, Name: b.Name, Time: b.Time}})
	}
	return nodes
}

// withStopped adds to members those of some stopped nodes that are not among them.
func withStopped(members []view.Member, stopped []awaited) []view.Member {
	var more []view.Member
	for _, a := range stopped {
		more = append(more, view.Member{ID: a.Node, Name: a.Name, State: member.Left, Since: time.Unix(a.Time, 0)})
	}
	return union(members, more)
}

// awaits returns the entry of a node that is on a list.
func (m *machine) awaits(id member.NodeID) (awaited, bool) {
	if i, listed := slices.BinarySearchFunc(m.Awaited, id, byNode); listed {
		return m.Awaited[i], true
	}
	return awaited{}, false
}

// entitled reports whether a node gets the primary key without an operator. If there is no room for
// bans, a node may have been left out without one, so that nobody is.
func (m *machine) entitled(id member.NodeID) bool {
	_, listed := m.awaits(id)
	return listed && !m.banned(id) && !m.pending() && m.room(false) > 0
}

// owed returns the live members that are entitled to the primary key, and lack it. They have returned
// before their key was removed, so no handshake refuses them.
func (m *machine) owed(members []view.Member) []view.Member {
	return m.others(members, func(mem *view.Member) bool {
		return mem.Live() && m.entitled(mem.ID) && m.peers[mem.ID] != nil && !m.hasPrimary(mem.ID)
	})
}

// catchesUp reports whether a member that is gone would get a key by itself, as far as is known.
func (m *machine) catchesUp(mem *view.Member) bool {
	return !mem.Live() && !m.standsBy(mem.ID)
}

// noteBystanders notes the members that take no part in rotations. Once one is gone, it cannot be told from a member
// whose account this node has missed.
func (m *machine) noteBystanders(members []view.Member, now time.Time) {
	var found nodeSet
	for _, mem := range m.remembered(members) {
		settled := mem.State == member.Alive && now.Sub(mem.Since) >= lookEvery
		if !mem.Self && m.peers[mem.ID] == nil && (settled || m.bystanders.has(mem.ID)) {
			found = found.with(mem.ID)
		}
	}
	m.bystanders = found
}

func (m *machine) standsBy(id member.NodeID) bool { return m.peers[id] == nil && m.bystanders.has(id) }

// needsOperator reports whether a member is known to take no key by itself after an absence, or none of an expulsion.
func (m *machine) needsOperator(id member.NodeID, expulsion bool) bool {
	a := m.peers[id]
	return m.standsBy(id) || expulsion && a != nil && a.noRestart
}

func (m *machine) has(key seal.KeyID) bool {
	_, has := m.ring.Secret(key)
	return has
}

func (m *machine) banned(id member.NodeID) bool {
	return m.any(func(b *ban) bool { return b.Node == id })
}
