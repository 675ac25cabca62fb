package memberlist

import (
	"net/netip"
	"time"
)

// detector is a source of verdicts on members.
type detector int

const (
	byLegacy  detector = iota // memberlist's protocol
	byHearsay                 // hearsay's
)

func (d detector) other() detector { return 1 - d }

// roster is the cluster as the program sees it: one node for each name, without this node. It has
// no lock, clock or I/O.
//
// Both detectors report to it, and the one whose protocol is in use decides. A member passes from
// one to the other only while both say the same about it, so a change of protocol is never an event.
// Until then it stays with the detector that has introduced it. Verdicts are not translated: a
// member would refute them, and flap.
type roster struct {
	self    string
	hold    time.Duration // for which the name of a dead member is kept from other addresses
	deadFor time.Duration // for which memberlist gossips to a dead member
	entries map[string]*entry
	changes []change

	shown       int // entries that the program knows
	unlisted    int // of these, the ones that hearsay does not list
	originals   int // live members that speak only memberlist's protocol
	hearsayOnly int // and those that speak only hearsay's
}

// entry is what is known of one name.
type entry struct {
	said  [2]report // by detector
	owner detector  // whose verdict counts
	shown *Node     // what the program knows; nil if the member is gone

	lost    *Node // the member when it was last gone, with its state
	lostAt  time.Time
	waiting bool // hearsay lists a successor at another address, and the name is still held
}

// report is a live member as a detector lists it. The zero value means that it lists none.
type report struct {
	node *Node
	only bool // the member does not speak the other protocol
}

// change is something to tell the program.
type change struct {
	kind NodeEventType
	node *Node
	// rival is set for a conflict, instead of kind: it claims the name of node.
	rival *Node
}

// lostFor is how long the roster remembers a member that is gone, beside hold and deadFor. It covers the time
// by which one detector may lag behind the other.
const lostFor = time.Minute

// protocol returns the detector whose protocol reaches all members.
func (r *roster) protocol() detector {
	if r.originals > 0 || r.unlisted > 0 {
		return byLegacy
	}
	return byHearsay
}

// edit calls f with the entry of a name, and keeps the counts right.
func (r *roster) edit(name string, f func(e *entry)) {
	if name == r.self {
		return
	}
	e := r.entries[name]
	if e == nil {
		if r.entries == nil {
			r.entries = make(map[string]*entry)
		}
		e = new(entry)
		r.entries[name] = e
	}
	if a, b := e.said[byLegacy], e.said[byHearsay]; e.shown != nil && a.node != nil && b.node != nil && !a.only && !b.only {
		if to := r.protocol(); e.said[to].node.equal(e.shown) {
			e.owner = to
		}
	}
	r.count(e, -1)
	f(e)
	r.count(e, 1)
}

func (r *roster) count(e *entry, sign int) {
	if e.shown != nil {
		r.shown += sign
		if e.said[byHearsay].node == nil {
			r.unlisted += sign
		}
	}
	if e.said[byLegacy].only {
		r.originals += sign
	}
	if e.said[byHearsay].only {
		r.hearsayOnly += sign
	}
}

// put takes a sign of life of a member.
func (r *roster) put(d detector, news report, now time.Time) {
	r.edit(news.node.Name, func(e *entry) {
		listed := e.said[d].node != nil
		e.said[d] = news
		switch {
		case e.shown != nil:
			if news.only || e.owner == d {
				r.show(e, d)
			}
		case e.lost != nil && e.lost.State == StateLeft && e.owner != d && !news.only && (listed || d == byHearsay):
			// This detector lags behind the one that has seen the member leave.
		case d == byHearsay && r.holds(e, now):
			if !e.waiting && news.only { // memberlist's protocol reports the other conflicts
				r.changes = append(r.changes, change{node: e.lost, rival: news.node})
			}
			e.waiting = true
		default:
			r.show(e, d)
		}
	})
}

// holds reports whether the name of a dead member is still kept from hearsay's candidate for it.
func (r *roster) holds(e *entry, now time.Time) bool {
	return e.lost != nil && e.lost.State == StateDead && !e.lost.sameAddress(e.said[byHearsay].node) && now.Sub(e.lostAt) < r.hold
}

// releases reports whether a name belongs to a node by what the program was told. The reclaim time counts from
// the program's leave event, even if the other detector finds the death later.
func (r *roster) releases(to *Node, now time.Time) bool {
	switch e := r.entries[to.Name]; {
	case e == nil:
		return false
	case e.shown != nil:
		return e.shown.sameAddress(to)
	default:
		return e.lost != nil && now.Sub(e.lostAt) >= r.hold
	}
}

// show gives a member to a detector, and tells the program what that changes.
func (r *roster) show(e *entry, d detector) {
	node := e.said[d].node
	if e.shown == nil {
		r.changes = append(r.changes, change{kind: NodeJoin, node: node})
	} else if !e.shown.equal(node) {
		r.changes = append(r.changes, change{kind: NodeUpdate, node: node})
	}
	e.owner, e.shown, e.lost, e.waiting = d, node, nil, false
}

// remove takes the verdict that a member is dead or has left.
func (r *roster) remove(d detector, name string, as NodeStateType, now time.Time) {
	r.edit(name, func(e *entry) {
		e.said[d] = report{}
		switch {
		case e.shown == nil || e.owner != d:
		case e.said[d.other()].only: // the verdict is about a former process
			r.show(e, d.other())
		default:
			gone := *e.shown
			gone.State = as
			e.shown, e.lost, e.lostAt = nil, &gone, now
			r.changes = append(r.changes, change{kind: NodeLeave, node: &gone})
		}
	})
}

// withdraw notes that hearsay has lost a member which has just answered by memberlist's protocol.
func (r *roster) withdraw(name string) {
	r.edit(name, func(e *entry) {
		if e.said[byLegacy].node != nil {
			e.said[byHearsay] = report{}
			r.show(e, byLegacy)
		}
	})
}

// expire gives names that are no longer held to their successors, and forgets members that are gone.
func (r *roster) expire(now time.Time) {
	for name, e := range r.entries {
		switch {
		case e.waiting && e.said[byHearsay].node != nil && !r.holds(e, now):
			r.edit(name, func(e *entry) { r.show(e, byHearsay) })
		case e.shown == nil && e.said == [2]report{} && now.Sub(e.lostAt) > max(r.hold, r.deadFor)+lostFor:
			delete(r.entries, name)
		}
	}
}

// nodes returns the members that the program knows, in any order.
func (r *roster) nodes() []*Node {
	nodes := make([]*Node, 0, r.shown)
	for _, e := range r.entries {
		if e.shown != nil {
			nodes = append(nodes, e.shown)
		}
	}
	return nodes
}

// shows reports whether the program knows a member of a name, which may be this node.
func (r *roster) shows(name string) bool {
	if e := r.entries[name]; e != nil {
		return e.shown != nil
	}
	return name == r.self
}

// size returns how many nodes memberlist would count: also this one, and those that have not been gone for long.
func (r *roster) size(now time.Time, retention time.Duration) int {
	size := r.shown + 1
	for _, e := range r.entries {
		if e.lost != nil && now.Sub(e.lostAt) <= retention {
			size++
		}
	}
	return size
}

// newlyDead returns the members to which memberlist would still gossip, though they are dead.
func (r *roster) newlyDead(now time.Time) (nodes []*Node) {
	for _, e := range r.entries {
		if e.lost != nil && e.lost.State == StateDead && now.Sub(e.lostAt) <= r.deadFor {
			nodes = append(nodes, e.lost)
		}
	}
	return nodes
}

// hasLost reports whether a member with this name and address has died, and is still remembered. One that has left is not lost.
func (r *roster) hasLost(name string, addr netip.AddrPort) bool {
	e := r.entries[name]
	return e != nil && e.lost != nil && e.lost.State == StateDead && e.lost.addrPort() == addr
}

// hasLeft reports whether the last that the program has heard of a member is its graceful leave.
func (r *roster) hasLeft(name string) bool {
	e := r.entries[name]
	return e != nil && e.lost != nil && e.lost.State == StateLeft
}

// says returns what a detector says about a name.
func (r *roster) says(d detector, name string) report {
	if e := r.entries[name]; e != nil {
		return e.said[d]
	}
	return report{}
}

// gap is a member that one protocol should reach, and does not.
type gap struct {
	missing detector
	name    string
	addr    netip.AddrPort
}

// gaps returns the members that speak both protocols and are listed by one detector alone.
func (r *roster) gaps() (gaps []gap) {
	for name, e := range r.entries {
		for d, said := range e.said {
			if other := detector(d).other(); said.node != nil && !said.only && e.said[other].node == nil {
				gaps = append(gaps, gap{other, name, said.node.addrPort()})
			}
		}
	}
	return gaps
}
