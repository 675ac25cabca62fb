package observer

import (
	"maps"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/frontend/placement"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

// restartGrace is how long a restarted member keeps a zone or weight that it has not published again. Its record can
// arrive without word of its metadata, and a program may set its weight only after the start. A longer time would delay
// a member that has really given up its weight.
const restartGrace = time.Second

// tables keeps the zones and weights of the members for hash rings. A node without a ring keeps no table.
type tables struct {
	of       map[placement.Keys]placement.Table // replaced, never changed
	graces   map[placement.Keys]*grace          // for the keys that have a grace period
	placed   time.Time                          // when this node last changed one of those keys
	outdated bool
	remains  uint64 // [core.Machine.RemainsTaken] at the last Poll
	waits    map[member.NodeID]*wait
	// quiet has the members whose wait has ended without an event since the last Settle.
	quiet []member.NodeID
}

// wait is the time from the start of a member until this node has the metadata with which the member has started.
type wait struct {
	arriving bool      // the metadata was announced, and has not arrived
	grace    time.Time // the end of restartGrace; zero if the member is new, or that time has passed
	reported bool      // a key of a table has changed since the last Poll
}

// Watch makes the observer keep the table for some keys, from the next [Observer.Settle] on.
func (o *Observer) Watch(keys placement.Keys) {
	t := &o.tables
	if _, watched := t.of[keys]; !watched {
		all := map[placement.Keys]placement.Table{keys: nil}
		maps.Copy(all, t.of)
		t.of, t.outdated = all, true
	}
	if keys.Grace > 0 && t.graces[keys] == nil {
		if t.graces == nil {
			t.graces = make(map[placement.Keys]*grace)
		}
		t.graces[keys] = new(grace)
	}
}

// Tables returns the tables as of the last [Observer.Settle]. The result never changes.
func (o *Observer) Tables() map[placement.Keys]placement.Table { return o.tables.of }

func (t *tables) noteMeta(m *core.Machine, now time.Time, e *core.Event) {
	for keys, table := range t.of {
		if e.Key == keys.Zone || e.Key == keys.Weight || e.Key == placement.OffRingKey {
			t.outdated = true
			if g := t.graces[keys]; g != nil {
				g.noteMeta(keys, table, e)
				if e.ID == m.Member(0).ID {
					t.placed = now
				}
			}
			if w := t.waits[e.ID]; w != nil {
				w.reported = true
			}
		}
	}
}

func (t *tables) noteMember(m *core.Machine, now time.Time, e *core.Event) {
	isArrival := e.Kind == effect.MemberJoined || e.Kind == effect.MemberUpdated || e.Kind == effect.MemberRefuted
	if !isArrival || e.Former == e.Claim.Epoch {
		return
	}
	w := wait{arriving: m.MetaPending(e.ID)}
	if e.Former != 0 && len(t.of) > 0 {
		w.grace = now.Add(restartGrace)
	}
	if !w.arriving && w.grace.IsZero() {
		return
	}
	if t.waits == nil {
		t.waits = make(map[member.NodeID]*wait)
	}
	t.waits[e.ID] = &w
}

// endWaits notes which metadata has arrived, and which grace periods are over.
func (t *tables) endWaits(m *core.Machine, now time.Time) {
	for id, w := range t.waits {
		before := *w
		w.arriving = m.MetaPending(id) || m.MetaOverdue(id)
		if !now.Before(w.grace) {
			w.grace = time.Time{}
		}
		if *w != before && len(t.of) > 0 {
			t.outdated = true
			if !w.reported {
				t.quiet = append(t.quiet, id)
			}
		}
		w.reported = false
		if !w.arriving && w.grace.IsZero() {
			delete(t.waits, id)
		}
	}
	if len(t.waits) == 0 {
		t.waits = nil // a map keeps its memory
	}
	for _, g := range t.graces {
		if (!g.next.IsZero() && !now.Before(g.next)) || t.remains != m.RemainsTaken() {
			t.outdated = true
		}
	}
	t.remains = m.RemainsTaken()
}

func (t *tables) deadline() (next time.Time) {
	for _, w := range t.waits {
		next = earliest(next, w.grace)
	}
	for _, g := range t.graces {
		next = earliest(next, g.next)
	}
	return next
}

// updateTables replaces the tables. Rings are updated at events, so a change without an event gets the event MetaCurrent.
func (o *Observer) updateTables(now time.Time) {
	t := &o.tables
	if len(t.of) == 0 {
		return
	}
	var unannounced []member.NodeID
	all := make(map[placement.Keys]placement.Table, len(t.of))
	for keys, before := range t.of {
		after := t.read(o.lens.Machine, keys, before)
		all[keys] = after
		if keys.Grace > 0 {
			unannounced = append(unannounced, o.applyGrace(now, keys, before, after)...)
		}
		for _, id := range t.quiet {
			old, wasPlaced := before[id]
			if values, isPlaced := after[id]; isPlaced && (!wasPlaced || values != old) {
				unannounced = append(unannounced, id)
			}
		}
	}
	t.of, t.outdated, t.quiet = all, false, nil
	slices.SortFunc(unannounced, member.NodeID.Compare)
	for _, id := range slices.Compact(unannounced) {
		m, _ := o.lens.Lookup(id)
		o.emit(view.Event{Kind: view.MetaCurrent, Time: now, Member: m})
	}
}

// read returns the table for some keys, given the table that it replaces.
func (t *tables) read(m *core.Machine, keys placement.Keys, before placement.Table) placement.Table {
	table := make(placement.Table, m.Len())
	for i := range m.Len() {
		v := m.Member(i)
		if v.Claim.State == member.Left {
			continue
		}
		values := keys.Read(func(key string) []byte {
			value, _ := m.Meta(v.ID, key)
			return value
		})
		if w := t.waits[v.ID]; w != nil {
			earlier, wasPlaced := before[v.ID]
			if w.arriving && !wasPlaced {
				continue
			}
			values = values.Or(earlier)
		}
		table[v.ID] = values
	}
	return table
}
