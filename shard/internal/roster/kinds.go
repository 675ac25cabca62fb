package roster

import (
	"maps"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/frontend/sharding"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
)

// A map is held either by agents or by programs, since an agent can neither run a program's Merge nor keep its keys from clients. A
// holder never takes one of the other kind for a peer, so no data passes between them. The map belongs to the kind of the holder that
// precedes all others. Holders of the other kind have to stop, and members that hold nothing ignore them.

// KeepToExposed makes a member that holds nothing see no holders while the map is closed to agents. A call that is under way then
// reaches no member that keeps its keys to itself. Call it before [Roster.Follow].
func (r *Roster) KeepToExposed() { r.keepsToExposed = true }

// sift removes the holders with which this member must not work from a new view, and sets its Rival and Access. The caller holds mu.
func (r *Roster) sift(v *View) {
	first, isHeld := r.firstHolder(v)
	ofAgents := first.Agent
	if r.holds {
		ofAgents = r.self.Agent
		v.Rival = r.rival
	}
	if isHeld && first.Agent != ofAgents {
		v.Rival = &first
	}
	if r.self.Phase > place.Waiting { // until then, the node may know only some of the holders
		r.rival = v.Rival
	}
	v.drop(func(c place.Status) bool { return c.Agent != ofAgents })

	isClosed := func(c place.Status) bool { return !c.Agent && !c.Exposed }
	switch all := slices.AppendSeq(slices.Clone(v.Absent), maps.Values(v.Statuses)); {
	case len(all) == 0:
		v.Access = sharding.Unheld
	case ofAgents:
		v.Access = sharding.OfAgents
	case slices.ContainsFunc(all, isClosed):
		v.Access = sharding.Closed
	default:
		v.Access = sharding.Exposed
	}
	if r.keepsToExposed && v.Access == sharding.Closed {
		v.drop(func(place.Status) bool { return true })
	}
}

// firstHolder returns the status that precedes all others of a new view, and this member's own. The caller holds mu.
func (r *Roster) firstHolder(v *View) (first place.Status, isHeld bool) {
	consider := func(c place.Status) {
		if !isHeld || c.Precedes(first) {
			first, isHeld = c, true
		}
	}
	for _, c := range slices.AppendSeq(slices.Clone(v.Absent), maps.Values(v.Statuses)) {
		consider(c)
	}
	if r.self.Phase > place.Waiting {
		consider(r.self)
	}
	return first, isHeld
}

// drop removes some members from a view that is not in use yet.
func (v *View) drop(is func(place.Status) bool) {
	maps.DeleteFunc(v.Statuses, func(_ uint64, c place.Status) bool { return is(c) })
	v.Absent = slices.DeleteFunc(v.Absent, is)
}
