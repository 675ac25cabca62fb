package broadcast

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/member"
)

// A past is an origin that is not a member in its present epoch: the member has restarted or was
// forgotten, or this node has never met it. Its broadcasts are kept, pulled and reported as missed
// like any others. When there is nothing left to do, only its last number stays (endings.go).

// pastsMax bounds the pasts, at some 250 B each.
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
		h.pasts = make(map[life]*origin)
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
	h.intake.giveUp(now, o, o.top)
	h.intake.clear(now, o)
	h.ended.add(ending{o.life(), o.base, o.cameAt})
}
