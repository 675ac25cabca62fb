package observer

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// guard is the state with which the observer drives a [Guard].
type guard struct {
	next        time.Time // when to look even if no member changes; zero means never
	listChanged bool      // a member has changed its list of dropped members
	// troubled is set if a member may be gone, unreachable or flapping. Otherwise the guard has nothing to decide, and
	// looking would read all members for each member that joins.
	troubled bool
	lists    lists
}

func (g *guard) isDue(now time.Time) bool {
	return g.listChanged || (!g.next.IsZero() && !now.Before(g.next))
}

func (g *guard) noteMember(e *core.Event) {
	g.troubled = g.troubled || e.Kind == effect.MemberUnreachable
}

func (g *guard) noteMeta(e *core.Event) {
	if e.Key == wire.DroppedKey {
		g.listChanged = true
		g.lists.noteAuthor(e.ID)
	}
}

// look lets the guard examine the members, and reports whether its verdict has changed.
func (o *Observer) look(now time.Time) (changed bool) {
	g, machine := &o.guard, o.lens.Machine
	if !g.troubled && !g.isDue(now) && machine.Len() == machine.Live() {
		return false
	}
	g.listChanged, g.troubled = false, false
	published := o.adoptDrops()
	changed, next := o.lens.Guard.Look(now, o.eachMember)
	g.next = earliest(next, o.publishDrops(now, published))
	if changed {
		e := view.Event{Kind: view.PartitionSuspected, Time: now, Count: o.lens.Guard.Lost()}
		if e.Count == 0 {
			e.Kind = view.PartitionOver
		}
		o.emit(e)
	}
	return changed
}

// eachMember yields the members with the fields that the guard reads. Each member is valid until the next.
//
// During its initial sync, a node learns of the dead one after another. The guard would take the first for a single
// failure, and drop it for good. So members whose death this node has not seen are left out until the list is complete.
func (o *Observer) eachMember(yield func(*view.Member) bool) {
	var m view.Member
	for i := range o.lens.Machine.Len() {
		v := o.lens.Machine.Member(i)
		o.guard.troubled = o.guard.troubled || v.Claim.State != member.Alive || v.Flapping
		if v.Claim.State == member.Dead && !o.returns.noteDead(v.ID, o.loaded) {
			continue
		}
		m.ID, m.State, m.Standing, m.Since = v.ID, v.Claim.State, v.Standing, o.lens.Wall(v.Since)
		m.Unreachable, m.Abandoned, m.Flapping = v.Unreachable, v.Abandoned, v.Flapping
		if !yield(&m) {
			return
		}
	}
}
