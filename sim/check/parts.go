package check

import (
	"maps"
	"slices"

	"github.com/hearsay-gossip/hearsay/wire"
)

// part is a write that is part of a counter, a set or a register.
type part struct {
	// write is the latest write of the part. A node that begins a new epoch repeats the writes that
	// no other node is known to have; former has the earlier ones.
	*write
	former []*write
	name   string // of the counter, set or register
	text   string // the element of a set, or what was written to a register
	sum    int64  // what its writer has counted in this life until then
	// over: a node that knew the part has removed or replaced it.
	over bool
	// replaces are the values of a register that this one replaces, and those that they had
	// replaced. While this value exists they are hidden, even if they arrive later.
	replaces map[*part]bool
}

// writtenAgain notes that a node has written something again, at the old time.
func (s *SharedFacts) writtenAgain(w *write) {
	for _, p := range s.parts {
		if p.key == w.key && p.time == w.time && p.dot.Origin == w.dot.Origin && w.compare(p.write) > 0 {
			p.former, p.write = append(p.former, p.write), w
		}
	}
}

// heldBy reports whether the key of a part holds it at a node.
func (p *part) heldBy(r *replicaOf) bool {
	held := r.held[p.key]
	return held == p.write || held != nil && slices.Contains(p.former, held)
}

// knownTo reports whether a node has had a part.
func (p *part) knownTo(r *replicaOf) bool {
	return r.had[p.write] || slices.ContainsFunc(p.former, func(w *write) bool { return r.had[w] })
}

// Counted notes the write by which a node has added to a counter.
func (s *SharedFacts) Counted(node int, name string, dot wire.Dot, delta int64) {
	p := s.part(node, name, dot)
	if p == nil {
		return
	}
	p.sum = delta
	for _, old := range slices.Backward(s.parts[:len(s.parts)-1]) {
		if old.key == p.key && old.knownTo(s.replicas[node]) {
			p.sum += old.sum
			old.over = true
			break
		}
	}
}

// Added notes the write by which a node has added an element to a set. With a lease it replaces only the node's
// own additions.
func (s *SharedFacts) Added(node int, name, element string, dot wire.Dot) {
	leased := s.writes.byDot[dot] != nil && s.writes.byDot[dot].leased
	s.end(node, func(p *part) bool {
		return p.name == name && p.text == element && (!leased || p.dot.Origin == dot.Origin)
	})
	if p := s.part(node, name, dot); p != nil {
		p.text = element
	}
}

// Removed records that a node has removed an element of a set, as far as it knew its parts.
func (s *SharedFacts) Removed(node int, name, element string) {
	s.end(node, func(p *part) bool { return p.name == name && p.text == element })
}

// Assigned records the write by which a node has replaced all values of a register that it knew.
func (s *SharedFacts) Assigned(node int, name, value string, dot wire.Dot) {
	replaces := make(map[*part]bool)
	for _, p := range s.end(node, func(p *part) bool { return p.name == name }) {
		replaces[p] = true
		maps.Copy(replaces, p.replaces)
	}
	if p := s.part(node, name, dot); p != nil {
		p.text, p.replaces = value, replaces
	}
}

// part returns a new part, nil if its write is not there.
func (s *SharedFacts) part(node int, name string, dot wire.Dot) *part {
	w := s.writes.byDot[dot]
	if w == nil {
		s.report(S17, node, "what it has just written to %s is not there", name)
		return nil
	}
	p := &part{write: w, name: name}
	s.parts = append(s.parts, p)
	return p
}

// end ends the parts that a node knew, and returns them.
func (s *SharedFacts) end(node int, which func(*part) bool) (ended []*part) {
	r := s.replicas[node]
	for _, p := range s.parts {
		if which(p) && p.knownTo(r) && !s.over(r, p.write) {
			p.over = true
			ended = append(ended, p)
			if p.heldBy(r) {
				s.report(S17, node, "it has removed %v of %s, and still holds it", p.dot, p.name)
			}
		}
	}
	return ended
}

// Shows checks that a counter, set or register at a node follows from the changes that the node
// knows: its sum, or its texts in order, each once.
func (s *SharedFacts) Shows(node int, name string, sum int64, texts []string) {
	r := s.replicas[node]
	hidden := make(map[*part]bool)
	var there []*part
	for _, p := range s.parts {
		switch {
		case p.name != name:
		case r.behind[p.key]:
			return // it is just finding out
		case !p.heldBy(r) || s.over(r, p.write):
		case s.ended(p.write):
			return
		default:
			there = append(there, p)
			maps.Copy(hidden, p.replaces)
		}
	}
	var wantSum int64
	var want []string
	for _, p := range there {
		if hidden[p] {
			continue
		}
		if wantSum += p.sum; p.text != "" {
			want = append(want, p.text)
		}
	}
	slices.Sort(want)
	want = slices.Compact(want)
	s.report(S17, node, "")
	if sum != wantSum || !slices.Equal(texts, want) {
		s.report(S17, node, "%s shows %d %q, want %d %q", name, sum, texts, wantSum, want)
	}
}

// Replaced checks that a node which shows a value of a register shows none of the values that it
// replaced, in whatever order they came.
func (s *SharedFacts) Replaced(node int, name string, texts []string) {
	r := s.replicas[node]
	for _, p := range s.parts {
		if p.name != name || !p.heldBy(r) || !slices.Contains(texts, p.text) {
			continue
		}
		for old := range p.replaces { //purity:ok each is looked at by itself
			if old.heldBy(r) && slices.Contains(texts, old.text) {
				s.report(S17, node, "%s shows %q beside %q, which had replaced it", name, old.text, p.text)
			}
		}
	}
}

// stay checks that a node still has the parts that no node has removed.
func (s *SharedFacts) stay(node int) {
	r := s.replicas[node]
	for _, p := range s.parts {
		if !p.over && !p.lost && !p.dead && !s.over(r, p.write) && !p.heldBy(r) {
			s.report(S17, node, "%v of %s is gone, and nobody who knew of it has removed it", p.dot, p.name)
		}
	}
}
