package roster

import (
	"maps"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

// A member that stops with its copies rests: each member that sees it stop awaits it on its own status. When a member has waited long
// enough, it has its own shards copied to where they belong without the resting one, and only then ceases to await it. The owners
// change when the last status has done so. They thus depend on no clock, and a new owner already has its shards.

// RestLimit is long enough for the restart of a host.
const RestLimit = 5 * time.Minute

// rest is what this member knows of one that rests.
type rest struct {
	since  time.Time
	isOver bool // the member is retired
}

// Await makes this member keep the places of some others, as if it had seen them stop.
func (r *Roster) Await(others []place.Resting) {
	r.Amend(func(self *place.Status) bool {
		self.Awaits = slices.Concat(self.Awaits, others)
		return len(others) > 0
	})
}

// updateAwaits awaits the members that are stopping with their copies, and no longer those that serve again. It reports whether this
// member's status has changed. The caller holds mu.
func (r *Roster) updateAwaits(present map[uint64]place.Status) (changed bool) {
	if r.self.Phase == place.Waiting || r.self.Phase >= place.Leaving {
		return false
	}
	for _, c := range present {
		i := slices.IndexFunc(r.self.Awaits, func(a place.Resting) bool { return a.ID == c.ID })
		switch {
		case i < 0 && c.Keeps:
			r.self.Awaits = append(slices.Clip(r.self.Awaits), place.Resting{ID: c.ID, Zone: c.Zone})
		case i >= 0 && !c.Keeps && c.Phase >= place.Serving:
			r.self.Awaits = slices.Delete(slices.Clone(r.self.Awaits), i, i+1)
		default:
			continue
		}
		delete(r.rests, c.ID) // it may have rested before
		changed = true
	}
	return changed
}

// updateRests times the rests of a new layout. The caller holds mu.
func (r *Roster) updateRests(resting []place.Resting) {
	maps.DeleteFunc(r.rests, func(id member.NodeID, _ *rest) bool {
		return !slices.ContainsFunc(resting, func(other place.Resting) bool { return other.ID == id })
	})
	for _, other := range resting {
		if r.rests[other.ID] == nil {
			r.rests[other.ID] = &rest{since: time.Now()}
		}
	}
}

// overdue returns the members whose rests have ended, in order. The caller holds mu.
func (r *Roster) overdue() (ids []member.NodeID) {
	for id, rest := range r.rests {
		if rest.isOver || time.Since(rest.since) >= RestLimit {
			ids = append(ids, id)
		}
	}
	slices.SortFunc(ids, member.NodeID.Compare)
	return ids
}

// EndRest says that a member is not expected back.
func (r *Roster) EndRest(id member.NodeID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if rest := r.rests[id]; rest != nil && !rest.isOver {
		rest.isOver = true
		r.refresh()
	}
}

// Release ceases to await the members that are overdue in a layout, once this member's shards are where that layout puts them.
func (r *Roster) Release(l *place.Layout) {
	changed := r.Amend(func(self *place.Status) bool {
		before := len(self.Awaits)
		self.Awaits = slices.DeleteFunc(slices.Clone(self.Awaits), func(a place.Resting) bool { return slices.Contains(l.Overdue, a.ID) })
		return len(self.Awaits) < before
	})
	if changed {
		r.Publish()
	}
}
