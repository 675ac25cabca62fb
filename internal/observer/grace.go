package observer

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core"
	"github.com/hearsay-gossip/hearsay/internal/placement"
	"github.com/hearsay-gossip/hearsay/member"
)

// A ring with a grace period keeps a member for a while after it has died or left. The member list says when that happened, even
// to a node that starts later, so the nodes agree on the end of the period without telling each other. Only a goodbye that
// reaches a node late, after a pause or a partition, counts there from its arrival.
//
// Invariant: a member that is off the ring stays off until it is live again. The time alone would not ensure that, because
// a dead member's late goodbye gives it a new time.

// grace is the state of a table whose keys have a grace period.
type grace struct {
	off  map[member.NodeID]bool // the members that the last table did not keep
	next time.Time              // when the first period ends; zero if none is running
	// written has the values that members have published since the last table. The machine forgets the metadata of
	// a member that leaves, and a member that drains may leave right after it has set its weight.
	written map[member.NodeID]placement.Values
}

func (g *grace) noteMeta(keys placement.Keys, before placement.Table, e *core.Event) {
	values, known := g.written[e.ID]
	if !known {
		values = before[e.ID]
	}
	if e.Key == keys.Zone {
		values.Zone = string(e.Value)
	} else {
		values.Weight = string(e.Value)
	}
	if g.written == nil {
		g.written = make(map[member.NodeID]placement.Values)
	}
	g.written[e.ID] = values
}

// applyGrace marks the members of a new table that the ring keeps, and adds those that have left. It returns the members
// that enter or leave the ring without an event of their own.
func (o *Observer) applyGrace(now time.Time, keys placement.Keys, before, table placement.Table) (changed []member.NodeID) {
	g := o.tables.graces[keys]
	off, next := make(map[member.NodeID]bool), time.Time{}
	for i := range o.lens.Machine.Len() {
		v := o.lens.Machine.Member(i)
		values, kept := table[v.ID]
		if v.Claim.State == member.Left {
			values, kept = before[v.ID], true
			if written, has := g.written[v.ID]; has {
				values = written
			}
		}
		kept = kept && !v.Flapping
		wasKept := before[v.ID].Kept
		if v.Claim.State.Gone() {
			if !wasKept && !g.off[v.ID] && !o.loaded { // the metadata of a dead member, or its successor, may still arrive
				continue
			}
			end := o.lens.Wall(v.Since).Add(keys.Grace)
			kept = kept && !g.off[v.ID] && mayReturn(&v) && now.Before(end)
			if kept {
				next = earliest(next, end)
			}
		}
		isAnnounced := kept && !v.Claim.State.Gone() // by its join or its return
		if kept != wasKept && !isAnnounced && before != nil {
			changed = append(changed, v.ID)
		}
		if kept {
			table[v.ID] = placement.Values{Zone: values.Zone, Weight: values.Weight, Kept: true, Epoch: v.Claim.Epoch}
		} else {
			off[v.ID] = true
		}
	}
	*g = grace{off: off, next: next}
	return changed
}

// mayReturn reports whether a gone member was neither replaced under its name, nor retired.
func mayReturn(v *core.View) bool {
	isRetired := v.Claim.State == member.Left && v.Record.Claim().State != member.Left
	return v.Standing != member.Replaced && !isRetired
}
