package check

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/wire"
)

// This file follows which writes a node knows, and checks that it gives up or forgets none too early.

// hiddenAgain notes the deletions and the expired values that a node has written again in its
// present epoch. No event tells of them, since readers see no difference.
func (s *SharedFacts) hiddenAgain(node int, r *replicaOf) {
	self := r.Self()
	for _, key := range s.writes.keys {
		e, exists := r.Snapshot().Get(key)
		if !exists || e.Visible() {
			continue
		}
		if dot := e.Dot(); dot.Origin == self.ID && dot.Epoch == self.Epoch && !s.Knows(dot) {
			var value []byte
			if !e.Deleted() {
				value = []byte(e.Value())
			}
			s.Wrote(node, dot, key, value)
		}
	}
}

// meet records the writes that a node has got since the last check. A node that gives up a life
// claims to know all of its writes; its entries show which ones it really had.
func (s *SharedFacts) meet(node int, r *replicaOf) {
	var doubtful []*write
	r.unmet = slices.DeleteFunc(r.unmet, func(w *write) bool {
		if !r.Has(w.dot) {
			return false
		}
		e, exists := r.Snapshot().Get(w.key)
		switch {
		case exists && e.Dot() == w.dot && (w.deletes || !e.Deleted()):
			r.had[w], w.lost = true, false // if it was lost, it was under way
		case r.Has(last(w.dot)) && (w.dead || !r.forgot(w)):
			doubtful = append(doubtful, w)
		default:
			r.had[w] = true
		}
		return true
	})
	for _, w := range slices.Backward(doubtful) {
		later := s.writes.newest(w.key, r.had)
		e, exists := r.Snapshot().Get(w.key)
		r.had[w] = later != nil && later.compare(w) > 0 || exists && uint64(e.Time()) > w.time ||
			(w.deletes || w.lapsed) && !w.dead && (s.member(node, w, func(other *replicaOf) bool { return other.had[w] }) > 0 || s.heardBefore(node, w)) ||
			w.leased && !w.lost && s.spread(w) || s.leaseEnded(node, w) // the lease of a life that is over ends for good
		if r.had[w] || w.dead {
			continue
		}
		w.dead = true
		s.report(S9, node, "")
		// If a later write holds the key elsewhere, this one is over, even if the node has not
		// heard of it yet. A late write was made after its life was given up, so nobody could wait for it.
		if holder := s.member(node, w, func(other *replicaOf) bool { return other.holds(w) }); holder > 0 && !w.lost && !w.late {
			s.report(S9, node, "it gives up %v of %q, which node %d holds", w.dot, w.key, holder)
		}
	}
}

// forgot reports whether r has the record of w as a forgotten deletion.
func (r *replicaOf) forgot(w *write) bool {
	machine, ok := r.Replica.(whole)
	return ok && machine.SharedForgotten(w.key, w.dot)
}

// holds reports whether w is the latest write of its key that r has had, and r has not been told that its value is dead.
func (r *replicaOf) holds(w *write) bool {
	e, exists := r.Snapshot().Get(w.key)
	return r.held[w.key] == w && (w.deletes || exists && !e.Deleted())
}

// spread reports whether a node other than its writer has a write.
func (s *SharedFacts) spread(w *write) bool {
	return slices.ContainsFunc(s.replicas, func(r *replicaOf) bool { return r != nil && r.had[w] && r.Self().ID != w.dot.Origin })
}

// leaseEnded reports whether a member has had a leased write, and has given up the life that made it. A node that
// has just started counts no member yet.
func (s *SharedFacts) leaseEnded(node int, w *write) bool {
	ended := func(other *replicaOf) bool { return other != nil && other.had[w] && other.Has(last(w.dot)) }
	return w.leased && (s.member(node, w, ended) > 0 || !s.replicas[node].company && slices.ContainsFunc(s.replicas, ended))
}

// member looks for another node that node counts as a member, and for which has is true. It returns
// its number, counted from 1, or 0 if there is none.
func (s *SharedFacts) member(node int, w *write, has func(*replicaOf) bool) int {
	for i, other := range s.replicas {
		if other != nil && i != node && has(other) && s.replicas[node].Counts(other.Self()) &&
			(!w.late || other.Self().ID != w.dot.Origin) { // otherwise its writer will be told
			return i + 1
		}
	}
	return 0
}

// heardBefore reports whether a node that has just started, and knows no member yet, hears of a
// deletion that all others have seen. It cannot check that.
func (s *SharedFacts) heardBefore(node int, w *write) bool {
	r := s.replicas[node]
	return !r.company && slices.ContainsFunc(s.replicas, func(other *replicaOf) bool { return other != nil && other != r && other.had[w] })
}

// followDeletion notes whether a node has a record of a deletion, and checks it when the record goes.
func (s *SharedFacts) followDeletion(node int, w *write, recorded bool) {
	r := s.replicas[node]
	switch _, before := r.recorded[w]; {
	case recorded && !before:
		r.recorded[w] = slices.DeleteFunc(slices.Clone(s.replicas), func(other *replicaOf) bool { return other == nil || !r.Counts(other.Self()) })
	case before && !recorded:
		if !w.late {
			s.allHave(node, w)
		}
		delete(r.recorded, w)
	}
}

// allHave checks that all members have seen a deletion when a node forgets it. If a node is in an
// epoch for the second time, what it had seen in the first time counts until it notices that. Then
// it is told what it has missed. A dead member is not waited for if it came after the deletion, or the life of
// the writer is given up. Nor is one that has nothing to delete, if it has given up that life, or has seen the
// deletion before a write that was given up replaced it.
func (s *SharedFacts) allHave(node int, w *write) {
	r := s.replicas[node]
	s.report(S9, node, "")
	for i, other := range s.replicas {
		if other == nil || other.had[w] || !r.Counts(other.Self()) {
			continue
		}
		self := other.Self()
		later := slices.Contains(s.writes.all[:other.before], w) || !slices.Contains(r.recorded[w], other)
		fleeting := !r.Alive(self.ID, self.Epoch) && (later || r.Has(last(w.dot)))
		held, holds := other.Snapshot().Get(w.key)
		_, uncovered := other.awaited[w]
		needless := (other.Has(last(w.dot)) || uncovered) && (!holds || held.Deleted() || uint64(held.Time()) > w.time)
		if self.Epoch >= other.again && !fleeting && !needless {
			s.report(S9, node, "it forgets the deletion %v of %q, which node %d has not seen", w.dot, w.key, i+1)
		}
	}
}

// uncover records the writes that a node no longer counts as seen, since a later write that had
// replaced them was given up. Nodes that never had the later write send them again.
func (s *SharedFacts) uncover(r *replicaOf, gone *write) {
	for _, old := range s.writes.byKey[gone.key] {
		if old.compare(gone) >= 0 || r.Has(old.dot) {
			continue
		}
		if r.held[gone.key] == old {
			delete(r.held, gone.key)
		}
		if r.had[old] {
			r.had[old] = false
			r.unmet = append(r.unmet, old)
			// Only nodes that had replaced it have had it, so it is gone with the later write.
			old.lost = old.lost || !s.keptBeside(r, old)
		}
		r.awaited[old] = slices.ContainsFunc(s.replicas, func(other *replicaOf) bool { return other != nil && other.had[old] })
	}
}

// last returns the last possible dot of d's origin and epoch. A node has it only if it has given up
// that epoch.
func last(d wire.Dot) wire.Dot {
	d.Seq = wire.SeqMax
	return d
}
