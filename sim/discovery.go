package sim

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// Discovery lists the members that a program may talk to, like Discovery of the root package, and
// has its methods.
type Discovery struct{ node *Node }

// Discovery returns the members that a program may talk to. While too many are missing at once, the
// dead are among them, as suspects.
func (n *Node) Discovery() *Discovery { return &Discovery{n} }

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

// watchOver updates the guard against partitions after an event that may affect it.
func (n *Node) watchOver(kind core.Kind) {
	switch kind {
	case effect.MemberDied, effect.MemberUnreachable:
		n.look()
	case effect.MemberSuspected, effect.MemberRefuted, effect.MemberJoined, effect.MemberLeft, effect.MemberForgotten, effect.MemberCrashed,
		effect.MemberReplaced:
		if n.guard.Lost() > 0 {
			n.look()
		}
	}
}

func (n *Node) eachMember(yield func(*Member) bool) {
	for _, m := range n.Members() {
		if !yield(&m) {
			return
		}
	}
}

func (n *Node) look() {
	changed, next := n.guard.Look(n.wall(), n.eachMember)
	if changed {
		e := Event{Kind: view.PartitionSuspected, Time: n.wall(), Count: n.guard.Lost()}
		if e.Count == 0 {
			e.Kind = view.PartitionOver
		}
		n.emit(e)
	}
	if !next.IsZero() && next != n.nextLook {
		n.nextLook = next
		n.After(next.Sub(n.wall()), func() {
			if next == n.nextLook {
				n.nextLook = time.Time{}
				n.look()
			}
		})
	}
}
