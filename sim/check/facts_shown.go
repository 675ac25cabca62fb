package check

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/core/facts"
	"github.com/hearsay-gossip/hearsay/wire"
)

// This file compares what a node shows with the writes that it knows, and has the cases in which they may differ.

// Look checks that the values at a node follow from the writes that it knows.
func (s *SharedFacts) Look(node int) {
	r := s.replicas[node]
	r.wall = max(r.wall, r.Wall())
	self := r.Self()
	s.next[self.ID] = max(s.next[self.ID], self.Epoch+1)
	r.company = r.company || slices.ContainsFunc(s.replicas, func(other *replicaOf) bool { return other != nil && other != r && r.Counts(other.Self()) })
	if !r.unchanged(len(s.writes.all)) {
		s.hiddenAgain(node, r)
		r.settled = r.settled[:0]
	}
	unmet := len(r.unmet)
	if s.meet(node, r); len(r.unmet) != unmet {
		r.settled = r.settled[:0]
	}
	r.settled = append(r.settled, make([]bool, len(s.writes.keys)-len(r.settled))...)
	if slices.Contains(r.settled, false) {
		s.noteLapsed(r)
	}
	for i, key := range s.writes.keys {
		if r.settled[i] {
			continue
		}
		e, exists := r.Snapshot().Get(key)
		want := s.newest(node, key, e)
		before := r.held[key]
		r.held[key] = want
		shown := r.Lookup(key)
		stands := s.stands(e, want)
		r.behind[key] = !stands && s.catchesUp(r, key, e, before, want)
		if before != nil && !before.dead && (want == nil || want.compare(before) < 0) {
			s.report(S2, node, "%q goes back from %v", key, before.dot)
			return
		}
		if want != nil && !r.Has(want.dot) {
			s.report(S2, node, "it knows %v of %q no more", want.dot, key)
			return
		}
		// A process that has just started may get the answer to a vector of its predecessor, which is a part, too.
		inParts := s.inParts || r.before > 0 && !exists && r.shown[key] == nil
		if r.behind[key] || stands || inParts && s.lacksLater(r, e, want) {
			continue
		}
		if want != nil && want.deletes {
			s.followDeletion(node, want, exists)
		}
		s.compare(node, key, shown, want)
		r.settled[i] = timeless(e, shown, want)
	}
	s.report(S2, node, "")
	s.report(S5, node, "")
}

// look is what must stay the same for a timeless key to need no further check.
type look struct {
	edition uint64
	roots   wire.Roots
	writes  int
}

// unchanged reports whether the store is as it was at the last call, and no write was made since. Most steps
// change nothing, and looking at all keys after each took a third of a swarm's time.
func (r *replicaOf) unchanged(writes int) bool {
	machine, ok := r.Replica.(whole)
	if !ok {
		return false
	}
	last := r.looked
	r.looked = look{r.Snapshot().Edition(), machine.SharedRoots(), writes}
	return r.looked == last
}

// timeless reports whether a key is right in a way that depends neither on the time nor on other nodes.
func timeless(e, shown *facts.Entry, want *write) bool {
	switch {
	case want == nil:
		return e == nil
	case want.deletes:
		return shown == nil && (e == nil || e.Deleted())
	}
	return shown != nil && shown.Dot() == want.dot && want.expires == 0 && !want.leased
}

// noteLapsed marks the values at a node that have expired by the clocks of all
// members that this node lists as alive. They are then over for members with slower clocks, too.
func (s *SharedFacts) noteLapsed(r *replicaOf) {
	for _, w := range r.held {
		if w == nil || w.expires == 0 || w.lapsed || r.wall+drift < w.expires {
			continue
		}
		w.lapsed = !slices.ContainsFunc(s.replicas, func(other *replicaOf) bool {
			return other != nil && r.Alive(other.Self().ID, other.Self().Epoch) && max(other.wall, other.Wall())+drift < w.expires
		})
	}
}

// InParts says that the facts are so large that an answer takes several payloads. A node may then
// know a write whose record is forgotten before it gets the write that has replaced it.
func (s *SharedFacts) InParts() { s.inParts = true }

// lacksLater reports whether r knows w without holding it, and lacks a later write of the key. That
// one is in a part that has not arrived, or was lost with the node that was sending it.
func (s *SharedFacts) lacksLater(r *replicaOf, e *facts.Entry, w *write) bool {
	return w != nil && (e == nil || e.Dot() != w.dot) && slices.ContainsFunc(s.writes.byKey[w.key], func(later *write) bool {
		return later.compare(w) > 0 && !r.Has(later.dot)
	})
}

// catchesUp reports whether a key still holds a value that a deletion or an expired write has
// replaced, because the node is only now learning of that.
func (s *SharedFacts) catchesUp(r *replicaOf, key string, e *facts.Entry, before, want *write) bool {
	if e == nil || e.Deleted() || want == nil || !want.deletes && !s.over(r, want) {
		return false
	}
	w := s.writes.byDot[e.Dot()]
	return w != nil && w.compare(want) < 0 && (before != want || r.behind[key])
}

// stands reports whether a key may hold a write that is dated before a deletion of the key, since
// no node can tell which was first. Either the author had lost its memory, and the others have
// forgotten the deletion. Or the last node that knew of the deletion stopped, and the others came
// back with old disks.
func (s *SharedFacts) stands(e *facts.Entry, deletion *write) bool {
	if e == nil || e.Deleted() || deletion == nil {
		return false
	}
	w := s.writes.byDot[e.Dot()]
	return w != nil && (slices.Contains(w.missed, deletion) || deletion.lost && w.compare(deletion) < 0)
}

// awaits reports whether a node will get a write of a key again that is later than those it knows.
func (s *SharedFacts) awaits(r *replicaOf, want *write) bool {
	return slices.ContainsFunc(s.writes.byKey[want.key], func(w *write) bool {
		return r.awaited[w] && !r.had[w] && w.compare(want) > 0
	})
}

// newest returns the write that a key must hold at a node: the largest that the node has had,
// without those that it knows to be given up.
func (s *SharedFacts) newest(node int, key string, e *facts.Entry) *write {
	r := s.replicas[node]
	for _, w := range slices.Backward(s.writes.byKey[key]) {
		if !r.had[w] {
			continue
		}
		expired := w.expires > 0 && !r.Has(last(w.dot)) // that makes it a deletion, too
		ended := w.leased && w.dot.Origin != r.Self().ID
		w.buried = w.buried || (expired || ended) && e != nil && e.Dot() == w.dot && e.Deleted()
		if w.dead && !w.deletes && (e == nil || e.Dot() != w.dot || e.Deleted() && !expired) {
			if r.had[w] = false; w.dot.Origin == r.Self().ID && !w.told && r.held[key] == w && !s.over(r, w) && !s.blank { // see silent
				s.report(S4, node, "its write %v of %q was given up, and it was not told", w.dot, key)
			}
			s.uncover(r, w)
			continue
		}
		return w
	}
	return nil
}

// over reports whether a node may hide a write, since it has expired or its lease has ended, or
// since its writer is back in a life that some node has given up.
func (s *SharedFacts) over(r *replicaOf, w *write) bool {
	givenUp := func(other *replicaOf) bool { return other != nil && other.Has(last(w.dot)) }
	return w.lapsed || w.expires > 0 && r.wall+drift >= w.expires || w.leased && (!r.Alive(w.dot.Origin, w.dot.Epoch) || slices.ContainsFunc(s.replicas, givenUp))
}

// ended reports whether a node knows of a later write of which no record is left. It may not have
// heard yet which write that one replaced.
func (s *SharedFacts) ended(w *write) bool {
	return slices.ContainsFunc(s.replicas, func(other *replicaOf) bool {
		if other == nil {
			return false
		}
		return slices.ContainsFunc(s.writes.byKey[w.key], func(later *write) bool {
			return later.compare(w) > 0 && (later.buried || other.had[later] && (later.deletes || s.over(other, later)))
		})
	})
}

// replaced reports whether r showed w last, and some node has a later write of the key. Then r has
// dropped w on being told that it is obsolete, and the later write is on its way.
func (s *SharedFacts) replaced(r *replicaOf, w *write) bool {
	return r.shown[w.key] == w && slices.ContainsFunc(s.replicas, func(other *replicaOf) bool {
		return other != nil && slices.ContainsFunc(s.writes.byKey[w.key], func(later *write) bool {
			return later.compare(w) > 0 && other.had[later] && !later.dead
		})
	})
}

// compare checks that a key shows the latest write of it that the node knows.
func (s *SharedFacts) compare(node int, key string, shown *facts.Entry, want *write) {
	r := s.replicas[node]
	if shown != nil {
		r.shown[key] = s.writes.byDot[shown.Dot()]
	}
	switch {
	case shown == nil && (want == nil || want.deletes || s.over(r, want) || s.ended(want) || s.awaits(r, want) || s.replaced(r, want)):
	case shown == nil:
		s.report(S5, node, "%q shows nothing, though %v is known", key, want.dot)
	case want == nil || shown.Dot() != want.dot:
		s.accuse(node, key, shown.Dot(), want)
	case want.deletes || !r.hasValue(shown, want):
		s.report(S5, node, "%q does not show what %v wrote", key, want.dot)
	case want.expires > 0 && r.Wall() >= want.expires+s.overdue:
		s.report(S10, node, "%q shows %v, which has expired", key, want.dot)
	case want.leased && !r.Alive(want.dot.Origin, want.dot.Epoch):
		s.report(S10, node, "%q shows %v, whose writer is gone with its lease", key, want.dot)
	}
}

// hasValue reports whether an entry has the value of a write. Entries do not change, so a large value is
// not read again in each step.
func (r *replicaOf) hasValue(e *facts.Entry, w *write) bool {
	if r.compared[w] != e && e.Value() != w.value {
		return false
	}
	r.compared[w] = e
	return true
}

// accuse reports the invariant that is violated if a key shows another write than the latest known
// one.
func (s *SharedFacts) accuse(node int, key string, shown wire.Dot, want *write) {
	w := s.writes.byDot[shown]
	switch {
	case w == nil:
		s.report(S5, node, "%q shows %v, which nobody wrote", key, shown)
	case want == nil || w.compare(want) > 0:
		s.report(S5, node, "%q shows %v, which is not known", key, shown)
	case want.deletes:
		s.report(S3, node, "%q shows %v, which %v deleted", key, shown, want.dot)
	default:
		s.report(S5, node, "%q shows %v, though the later %v is known", key, shown, want.dot)
	}
}
