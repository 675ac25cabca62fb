package copies

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/member"
)

// zones says where the copies of a wait are. They go to as many zones as possible, so that a write survives the loss of one. A
// zone whose members are late or doubtful is done without, since a wait must also end while a zone is down.
type zones struct {
	saved   []string // have the write on a disk
	covered []string // these, and those in which a member was asked and is not late
	usable  []string // these, and those with a member that is worth asking
}

func include(list []string, zone string) []string {
	if slices.Contains(list, zone) {
		return list
	}
	return append(list, zone)
}

// zonesOf returns the zones of a wait; none if this node has no zone, or there is no choice.
func (w *Writer) zonesOf(now member.Time, wait *Wait) (z zones) {
	own := w.cfg.Zone(w.cfg.ID)
	if own == "" || wait.Members < 2 {
		return z
	}
	if w.saved >= wait.Dot.Seq {
		z.saved = []string{own}
	}
	if z.saved != nil || w.ownIsComing(now, wait) {
		z.covered, z.usable = []string{own}, []string{own}
	}
	for id, state := range w.cfg.Members.Others() {
		zone, h := w.cfg.Zone(id), w.holdings[id]
		saved := h.saved >= wait.Dot.Seq
		if zone == "" || (!saved && !w.isWorthAsking(now, wait, id, state)) {
			continue
		}
		z.usable = include(z.usable, zone)
		if saved || h.asked >= wait.Dot.Seq {
			z.covered = include(z.covered, zone)
		}
		if saved {
			z.saved = include(z.saved, zone)
		}
	}
	return z
}

// isWorthAsking reports whether a wait should wait for a member for the sake of its zone.
func (w *Writer) isWorthAsking(now member.Time, wait *Wait, id member.NodeID, state member.State) bool {
	h := w.holdings[id]
	isPrompt := state == member.Alive && !h.overdue() && w.cfg.Congestion.Pace(now, id) != congestion.Slow
	isLeftOut := wait.Lenient && wait.lacks(id)
	return isPrompt && !isLeftOut && w.maySave(wait, id, h)
}

// zoneTries is after how many late members a wait does without further zones. A zone that has just failed would otherwise
// cost a timeout for each of its members.
const zoneTries = 3

// spreadOut asks one member in each further zone that a wait can use, and reports whether it should wait for more zones.
func (w *Writer) spreadOut(now member.Time, wait *Wait) (pending bool) {
	z := w.zonesOf(now, wait)
	wanted := min(wait.Members, len(z.usable))
	if len(z.saved) >= wanted || wanted < 2 || w.tally(now, wait).late >= zoneTries {
		return false
	}
	if len(z.covered) >= wanted || !w.cfg.Writes.Sent(wait.Dot.Seq) {
		return true
	}
	for _, id := range w.candidates(now, wait) { // suspects come last, when the usable zones are covered
		zone := w.cfg.Zone(id)
		isNew := slices.Contains(z.usable, zone) && !slices.Contains(z.covered, zone)
		if isNew && len(z.covered) < wanted && w.isWorthAsking(now, wait, id, member.Alive) {
			z.covered = append(z.covered, zone)
			w.ask(now, id, wait.Dot.Seq)
		}
	}
	return true
}
