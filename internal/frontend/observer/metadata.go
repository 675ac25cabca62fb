package observer

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// MetaOf returns a copy of the metadata of a member as programs see it, whatever the member's state.
func MetaOf(m *core.Machine, id member.NodeID) map[string][]byte {
	all := make(map[string][]byte, m.MetaCount(id))
	m.EachMeta(id, func(key string, value []byte) {
		if !wire.IsHiddenKey(key) {
			all[key] = append([]byte{}, value...)
		}
	})
	return all
}

// returns tracks the members that come back from the dead. The machine keeps the metadata of a dead member, so it
// reports only what has changed since. Programs, however, were shown no metadata in between.
type returns struct {
	// dead has the dead members. The value is false for a member that was already dead when this node learned of it, until
	// the node has finished its initial sync.
	dead map[member.NodeID]bool
	// back has the members that have returned since the last Settle, and order has their IDs.
	back  map[member.NodeID]*returned
	order []member.NodeID
}

type returned struct {
	damped   bool
	reported map[string]bool // the keys for which the machine has had an event since the return
}

// noteDead adds a dead member, and returns its value in dead. A value that is true stays true.
func (r *returns) noteDead(id member.NodeID, counts bool) bool {
	if r.dead == nil {
		r.dead = make(map[member.NodeID]bool)
	}
	r.dead[id] = r.dead[id] || counts
	return r.dead[id]
}

func (r *returns) noteMember(e *core.Event) {
	switch e.Kind {
	case effect.MemberDied:
		r.noteDead(e.ID, true)
		delete(r.back, e.ID)
	case effect.MemberLeft, effect.MemberForgotten: // the machine drops the metadata, and would report all of it again
		delete(r.dead, e.ID)
		delete(r.back, e.ID)
	case effect.MemberJoined, effect.MemberRefuted:
		if _, wasDead := r.dead[e.ID]; wasDead {
			delete(r.dead, e.ID)
			r.add(e)
		}
	case effect.MemberSettled: // for ordinary subscribers, this is the return of a flapping member
		r.add(e)
	}
}

func (r *returns) add(e *core.Event) {
	if r.back == nil {
		r.back = make(map[member.NodeID]*returned)
	}
	if !slices.Contains(r.order, e.ID) {
		r.order = append(r.order, e.ID)
	}
	r.back[e.ID] = &returned{damped: e.Damped, reported: make(map[string]bool)}
}

func (r *returns) noteMeta(e *core.Event) {
	if m := r.back[e.ID]; m != nil {
		m.reported[e.Key] = true
	}
}

// repeatMetadata reports the unchanged metadata of the members that have returned.
func (o *Observer) repeatMetadata(now time.Time) {
	r := &o.returns
	for _, id := range r.order {
		m := r.back[id]
		if m == nil { // it is gone again
			continue
		}
		o.lens.Machine.EachMeta(id, func(key string, value []byte) {
			set := core.Event{Kind: effect.MetaSet, ID: id, Key: key, Value: value, Damped: m.damped}
			if e, shown := o.lens.UndampedEvent(now, &set); shown && !m.reported[key] {
				o.emit(e)
			}
		})
	}
	r.back, r.order = nil, nil
}
