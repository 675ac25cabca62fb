package check

import "slices"

// The rules for stores of shared facts at the end of a run, when there are no more faults.

// Agree reports whether some nodes know the same writes and hold the same values. It ignores which
// writes of a life they know if one of them has given up that life. That one claims to know all of
// them, and a node that never heard of the life does not.
func (s *SharedFacts) Agree(nodes []int) bool {
	first := s.replicas[nodes[0]]
	for _, node := range nodes[1:] {
		r := s.replicas[node]
		for _, w := range s.writes.all {
			if !w.dead && r.had[w] != first.had[w] && !r.Has(last(w.dot)) && !first.Has(last(w.dot)) {
				return false
			}
		}
		for _, key := range s.writes.keys {
			if s.holds(r, key) != s.holds(first, key) || r.catching(key) || first.catching(key) {
				return false
			}
		}
	}
	return true
}

// holds returns the latest write of a key that a node knows, nil for a deletion. If the write is of a life that the
// node has given up, it may never have had it. Then the value that it holds counts, unless that
// expires, since clocks differ.
func (s *SharedFacts) holds(r *replicaOf, key string) *write {
	w := r.held[key]
	if w == nil || w.deletes && !r.Has(last(w.dot)) {
		return nil
	}
	if !r.Has(last(w.dot)) && !s.deletedUnseen(r, w) {
		return w
	}
	if e, exists := r.Snapshot().Get(key); exists && !e.Deleted() && e.Expires() == 0 {
		return s.writes.byDot[e.Dot()]
	}
	return nil
}

// deletedUnseen reports whether a later deletion of w's key was made in a life that r has given up, and another
// node has had it. r may then be told that w is dead, and never get the deletion.
func (s *SharedFacts) deletedUnseen(r *replicaOf, w *write) bool {
	return slices.ContainsFunc(s.writes.byKey[w.key], func(later *write) bool {
		had := func(other *replicaOf) bool { return other != nil && other.had[later] }
		return later.deletes && later.compare(w) > 0 && r.Has(last(later.dot)) && slices.ContainsFunc(s.replicas, had)
	})
}

// catching reports whether a key still holds a value that is over, since the node has not found
// that out yet. Expired values are also kept for a while, and hidden. A lease that was given up may
// have reached none of the nodes, so they need only agree on whether the value before it stays. So it is
// with a deletion that was made in a life that was given up, and that no node has kept.
func (r *replicaOf) catching(key string) bool {
	w := r.held[key]
	givenUp := w != nil && (w.leased || w.late && w.lost) && r.Has(last(w.dot))
	return r.behind[key] && r.Lookup(key) != nil && !givenUp
}

// Clean checks that nodes have forgotten deletions, if they had the time for it.
func (s *SharedFacts) Clean(nodes []int) {
	for _, node := range nodes {
		s.report(S13, node, "")
		for e := range s.replicas[node].Snapshot().From("") {
			if e.Deleted() {
				s.report(S13, node, "it still has a record that %q was deleted", e.Key())
			}
		}
	}
}

// Kept checks that nodes that agree have lost no write.
func (s *SharedFacts) Kept(nodes []int) {
	for _, node := range nodes { // a write from the future may be due by now
		s.Look(node)
	}
	for _, w := range s.writes.all {
		if !w.lost && !w.dead && !s.replicas[nodes[0]].had[w] {
			s.report(S4, nodes[0], "the write %v of %q is lost", w.dot, w.key)
			return
		}
	}
	s.report(S4, nodes[0], "")
	s.stay(nodes[0])
}

// Stands checks that the nodes, which agree in the end, hold the latest write of each key. If a
// node has given up the life that made this write, the value that it replaced may be gone or back;
// but then the writer must have been told.
func (s *SharedFacts) Stands(node int) {
	for _, key := range s.writes.keys {
		all := s.writes.byKey[key]
		at := len(all) - 1
		for at >= 0 && all[at].lost {
			at--
		}
		if at < 0 {
			continue
		}
		want := all[at]
		s.report(S3, node, "")
		s.report(S4, node, "")
		e := s.replicas[node].Lookup(key)
		switch {
		case e != nil && s.writes.byDot[e.Dot()].compare(want) >= 0 || want.deletes && e == nil || s.over(s.replicas[node], want):
		case slices.ContainsFunc(s.replicas, func(r *replicaOf) bool { return r.Has(last(want.dot)) }):
			s.silent(want)
		case want.deletes:
			s.report(S3, node, "%q shows %v in the end, which %v deleted", key, e.Dot(), want.dot)
		default:
			s.report(S4, node, "%q does not show %v in the end", key, want.dot)
		}
	}
}

// silent reports a violation if a write was given up and its writer, running ever since, was not
// told. It skips the check once a node has started without its data, since such a node cannot tell
// whether it already ran when the write was made.
func (s *SharedFacts) silent(w *write) {
	if s.blank {
		return
	}
	for i, r := range s.replicas {
		if !w.told && !s.over(r, w) && r.Self().ID == w.dot.Origin && slices.Contains(s.writes.all[r.before:], w) {
			s.report(S4, i, "its write %v of %q was given up, and it was not told", w.dot, w.key)
		}
	}
}
