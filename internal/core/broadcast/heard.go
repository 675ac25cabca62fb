package broadcast

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/dedup"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/drop"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// heard knows which broadcasts have come, by origin and epoch. Each epoch of a node is in at most
// one of index, quiet, pasts and ended.
type heard struct {
	*common
	intake *intake

	origins []*origin                     // those of index and pasts, in order of arrival
	index   map[member.NodeID]*origin     // members in their present epochs
	quiet   map[member.NodeID]quietOrigin // the same, if nothing of them is kept; only if Batched
	pasts   map[dedup.Life]*origin        // other epochs whose broadcasts may still be kept somewhere
	pastDue member.Time                   // when to look for pasts that can end
	ended   dedup.Endings
}

// any reports whether this node knows of an origin, present or ended.
func (h *heard) any() bool { return len(h.origins)+len(h.quiet)+h.ended.Len() > 0 }

// originOf returns what was heard from a member in an epoch. It returns nil, and counts a drop,
// if the member is unknown, or the epoch is neither its present one nor one of its pasts.
func (h *heard) originOf(now member.Time, id member.NodeID, epoch member.Epoch) *origin {
	if o := h.present(now, id, epoch); o != nil {
		return o
	}
	present, known := h.epochOf(id)
	o := h.pasts[dedup.Life{Epoch: epoch, ID: id}]
	switch {
	case !known:
		h.drops[drop.UnknownOrigin]++
		return nil
	case o == nil || epoch > present:
		h.drops[drop.OtherEpoch]++
		return nil
	}
	o.overtaken = h.index[id] != nil && h.index[id].orderedSeen
	return o
}

// present returns the origin of a member if the member's record has the given epoch; otherwise nil.
func (h *heard) present(now member.Time, id member.NodeID, epoch member.Epoch) *origin {
	o := h.indexed(id)
	version := h.cfg.Members.Version()
	if o != nil && o.epoch == epoch && o.checked == version {
		return o
	}
	present, known := h.epochOf(id)
	if o != nil && (!known || o.epoch != present) {
		h.retire(now, o)
		o = nil
	}
	if !known || present != epoch {
		return nil
	}
	if o == nil {
		o = h.take(dedup.Life{Epoch: epoch, ID: id})
		h.index[id] = o
	}
	o.checked = version
	return o
}

// take returns the origin of an epoch that is not in the index, with all that is remembered of it.
// The caller puts it into the index or the pasts.
func (h *heard) take(l dedup.Life) *origin {
	if o := h.pasts[l]; o != nil {
		delete(h.pasts, l)
		o.overtaken = false
		return o
	}
	o := &origin{id: l.ID, epoch: l.Epoch}
	if e, found := h.ended.Remove(l); found {
		o.startWith(&wire.HeardEntry{Base: e.Last}, e.CameAt)
	}
	h.origins = append(h.origins, o)
	return o
}

// listed returns the origin of an entry of a digest. Unlike a broadcast, an entry needs no record of
// its origin, since a loss must be reported even if the record never comes. listed returns nil if
// the entry has no news of an epoch that has ended, or if there is no room.
func (h *heard) listed(now member.Time, e *wire.HeardEntry) *origin {
	if o := h.present(now, e.Origin, e.Epoch); o != nil {
		return o
	}
	l := dedup.Life{Epoch: e.Epoch, ID: e.Origin}
	if o := h.pasts[l]; o != nil {
		return o
	}
	if h.ended.Covers(e) || len(h.pasts) >= pastsMax {
		return nil
	}
	o := h.take(l)
	h.addPast(now, o)
	return o
}

// listedOwn remembers the last number of an earlier epoch of this node, from an entry of a digest.
// This node may be the only one left to tell others of it.
func (h *heard) listedOwn(now member.Time, e *wire.HeardEntry) {
	if e.Epoch == h.cfg.Epoch {
		h.rollback.OnDigest(e.Base, dedup.TopOf(e), h.seq)
	}
	l := dedup.Life{Epoch: e.Epoch, ID: e.Origin}
	if e.Epoch >= h.cfg.Epoch || h.pasts[l] != nil || h.ended.Covers(e) {
		return
	}
	h.ended.Remove(l)
	h.ended.Add(dedup.Ending{Life: l, Last: dedup.TopOf(e), CameAt: now})
}

// forget is [Machine.Forget].
func (h *heard) forget(now member.Time, id member.NodeID) {
	if o := h.indexed(id); o != nil {
		h.retire(now, o)
	}
}

// onEpoch takes note that a member is in an epoch.
func (h *heard) onEpoch(now member.Time, id member.NodeID, epoch member.Epoch) {
	if o := h.indexed(id); o != nil && o.epoch != epoch {
		h.retire(now, o)
	}
}

func without[T comparable](list []T, x T) []T {
	if i := slices.Index(list, x); i >= 0 {
		return slices.Delete(list, i, i+1)
	}
	return list
}

// A past is an origin that is not a member in its present epoch: the member has restarted or was
// forgotten, or this node has never met it. Its broadcasts are kept, pulled and reported as missed
// like any others. When there is nothing left to do, only its last number stays ([dedup.Endings]).

// pastsMax bounds the pasts, at some 250 B each.
// If so many other origins end before a node learns of an origin's last broadcast, its loss is not reported.
const pastsMax = 4096

// retire moves an origin from the index to the pasts.
func (h *heard) retire(now member.Time, o *origin) {
	delete(h.index, o.id)
	h.intake.deliverHeld(now, o) // otherwise these broadcasts would be delivered after those of the next epoch
	if len(h.pasts) < pastsMax {
		h.addPast(now, o)
		return
	}
	h.end(now, o)
	h.origins = without(h.origins, o)
}

// addPast adds an origin to the pasts. It stays for at least one window, since broadcasts of it may
// be on their way.
func (h *heard) addPast(now member.Time, o *origin) {
	if h.pasts == nil {
		h.pasts = make(map[dedup.Life]*origin)
	}
	h.pasts[o.life()] = o
	o.checked, o.pastUntil = 0, now.Add(h.cfg.Timing.Window)
	h.pastDue = min(h.pastDue, o.pastUntil)
}

// tickPasts ends the pasts that have had their time, and of which nothing is kept or missing.
func (h *heard) tickPasts(now member.Time) {
	if now < h.pastDue {
		return
	}
	h.origins = slices.DeleteFunc(h.origins, func(o *origin) bool {
		if h.index[o.id] == o || now < o.pastUntil || o.repair != nil || o.recent(now) {
			return false
		}
		delete(h.pasts, o.life())
		h.end(now, o)
		return true
	})
	h.pastDue = now.Add(h.cfg.Timing.Window / 2)
	if len(h.pasts) == 0 {
		h.pasts, h.pastDue = nil, member.Never
	}
}

// end reports the missing broadcasts of an origin as missed, drops the others, and remembers its
// last number. The caller removes it from the origins.
func (h *heard) end(now member.Time, o *origin) {
	h.intake.giveUp(now, o, o.Top())
	h.intake.clear(now, o)
	h.ended.Add(dedup.Ending{Life: o.life(), Last: o.Base(), CameAt: o.cameAt})
}
