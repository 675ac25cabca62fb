package observer

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/frontend/placement"
	"github.com/hearsay-gossip/hearsay/member"
)

// A ring with a grace period keeps a member for a while after it has died or left. The member list says when that happened, even
// to a node that starts later, so the nodes agree on the end of the period without telling each other. Only a node that was
// frozen or cut off can have another time, because it learned of the end late, or took the member for dead too early.
//
// A node that did not see a member leave takes its zone and weight from the remains that came with the member's record.
//
// Invariant: a member that is off the ring stays off until it is live again. The time alone would not ensure that, because
// a dead member's late goodbye gives it a new time.

// spreadTime is how long a zone or weight may take to reach all members, including the repair of a lost datagram.
const spreadTime = time.Second

// GoodbyeDelay returns how long the node should wait before its goodbye. Members reject the metadata of a member that has
// left. If the goodbye overtook a new zone or weight, their rings would therefore differ until the grace period ends.
func (o *Observer) GoodbyeDelay(now time.Time) time.Duration {
	return max(o.tables.placed.Add(spreadTime).Sub(now), 0)
}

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
	switch e.Key {
	case keys.Zone:
		values.Zone = string(e.Value)
	case keys.Weight:
		values.Weight = string(e.Value)
	default:
		values.OffRing = len(e.Value) > 0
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
	off, next, replaced := make(map[member.NodeID]bool), time.Time{}, lastReplaced(o.lens.Machine)
	for i := range o.lens.Machine.Len() {
		v := o.lens.Machine.Member(i)
		values, kept := table[v.ID]
		if v.Claim.State == member.Left {
			values, kept = before[v.ID], true
			if written, has := g.written[v.ID]; has {
				values = written
			}
			values = values.Or(keys.Read(func(key string) []byte { return o.lens.Machine.MetaRemaining(v.ID, key) }))
		}
		kept = kept && !v.Flapping
		wasKept := before[v.ID].Kept
		if v.Claim.State.Gone() {
			if !wasKept && !g.off[v.ID] && !o.loaded { // the metadata of a dead member, or its successor, may still arrive
				continue
			}
			end := o.lens.Wall(v.Since).Add(keys.Grace)
			went, hasNamesake := replaced[v.Name]
			isReplaced := hasNamesake && v.Since.Sub(went) < closeCall
			isRetired := v.Claim.State == member.Left && v.Record.Claim().State != member.Left
			kept = kept && !g.off[v.ID] && !isReplaced && !isRetired && now.Before(end)
			if kept {
				next = earliest(next, end)
			}
		}
		isAnnounced := kept && !v.Claim.State.Gone() // by its join or its return
		values.Kept, values.Epoch = true, v.Claim.Epoch
		hasNewValues := kept && v.Claim.State == member.Left && values != before[v.ID] // its remains have come late
		if (kept != wasKept || hasNewValues) && !isAnnounced && before != nil {
			changed = append(changed, v.ID)
		}
		if kept {
			table[v.ID] = values
		} else {
			off[v.ID] = true
		}
	}
	*g = grace{off: off, next: next}
	return changed
}

// closeCall exceeds the time by which nodes differ on when a member went. Of the gone members with one name, all but the
// last one count as replaced. In a crash loop two can be declared dead at once, and nodes then disagree on which was the
// last. So the last one gets a grace period only if it went at least this much later. Nodes can still disagree if the
// distance is almost exactly this time, which is therefore no round number that a supervisor or a test would use.
const closeCall = 9731 * time.Millisecond

// lastReplaced returns for each name when the last of its replaced members went.
func lastReplaced(m *core.Machine) map[member.Name]member.Time {
	went := make(map[member.Name]member.Time)
	for i := range m.Len() {
		if v := m.Member(i); v.Standing == member.Replaced {
			if last, has := went[v.Name]; !has || v.Since > last {
				went[v.Name] = v.Since
			}
		}
	}
	return went
}
