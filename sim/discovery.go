package sim

import (
	"github.com/hearsay-gossip/hearsay/internal/frontend/observer"
	"github.com/hearsay-gossip/hearsay/internal/frontend/placement"
	"github.com/hearsay-gossip/hearsay/member"
)

// Discovery lists the members that a program may talk to, like Discovery of the root package, and
// has its methods.
type Discovery struct {
	placed

	node *Node
}

// Discovery returns the members that a program may talk to. While too many are missing at once, the
// dead are among them, as suspects.
func (n *Node) Discovery() *Discovery {
	d := &Discovery{node: n}
	d.placed = placement.NewHook(d, placements{n})
	return d
}

// Members returns these members, this node first. The slice belongs to the caller.
func (d *Discovery) Members() []Member {
	var all []Member
	for _, m := range d.node.Members() {
		if m, shown := m.Discovered(); shown {
			all = append(all, m)
		}
	}
	return all
}

// LookupID returns one of these members.
func (d *Discovery) LookupID(id member.NodeID) (Member, bool) {
	m, _ := d.node.LookupID(id)
	m, shown := m.Discovered()
	if !shown {
		return Member{}, false
	}
	return m, true
}

// MetaOf returns a copy of the metadata of such a member, as it was last known; nil for all others.
func (d *Discovery) MetaOf(id member.NodeID) map[string][]byte {
	if _, shown := d.LookupID(id); !shown {
		return nil
	}
	return d.node.metaOf(id)
}

// Held returns how many dead members are kept; 0 in ordinary times.
func (d *Discovery) Held() int { return d.node.guard.Held() }

// attach connects a node that is starting to its machine.
func (n *Node) attach() {
	if n.machine == nil {
		n.machine = n.lab.cluster.Machine(n.index)
		n.observer = observer.New(n.lens(), n.emit)
	}
}

// settle ends a step of the node's machine; see package observer.
func (n *Node) settle() {
	n.attach()
	n.followFacts()
	if !n.observer.Poll(n.wall()) {
		return
	}
	n.observer.Settle(n.wall())
	n.edition++
	if in := n.observer.Write(); in != nil {
		n.After(0, func() { n.lab.cluster.Step(n.index, in) })
	}
	if next := n.observer.Deadline(); !next.IsZero() && next != n.nextSettle {
		n.nextSettle = next
		n.After(next.Sub(n.wall()), n.settle)
	}
}

// placed lets package ring read zones and weights.
type placed = placement.Hook

// placements implements [placement.Source].
type placements struct{ node *Node }

func (p placements) Refresh(keys placement.Keys) {
	p.node.observer.Watch(keys)
	p.node.settle()
}

func (p placements) Table(keys placement.Keys) placement.Table { return p.node.observer.Tables()[keys] }

func (p placements) Edition() uint64 { return p.node.edition }
