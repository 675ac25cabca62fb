package check

import (
	"maps"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// part is a write that is part of a counter, a set or a register.
type part struct {
	*write
	name string // of the counter, set or register
	text string // the element of a set, or what was written to a register
	sum  int64  // what its writer has counted in this life until then
	// replaces are the values of a register that this one replaces, and those that they had
	// replaced. While this value exists they are hidden, even if they arrive later.
	replaces map[*part]bool
}

// Counted notes the write by which a node has added to a counter.
func (s *SharedFacts) Counted(node int, name string, dot wire.Dot, delta int64) {
	p := s.part(node, name, dot)
	if p == nil {
		return
	}
	p.sum = delta
	for _, old := range slices.Backward(s.parts[:len(s.parts)-1]) {
		if old.Key == p.Key && s.oracle.Knows(node, &old.Write) {
			p.sum += old.sum
			break
		}
	}
}

// Added notes the write by which a node has added an element to a set. With a lease it replaces only the node's
// own additions.
func (s *SharedFacts) Added(node int, name, element string, dot wire.Dot) {
	leased := s.Knows(dot) && s.byDot[dot].Lease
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

// Assigned records the write by which a node has replaced all values of a register that it showed.
func (s *SharedFacts) Assigned(node int, name, value string, dot wire.Dot) {
	replaces := make(map[*part]bool)
	call := s.writes[slices.Index(s.writes, s.byDot[dot])+1:] // its other writes
	for _, p := range s.end(node, func(p *part) bool { return p.name == name }) {
		erases := func(w *write) bool { return w.Deletes && w.Key == p.Key }
		if slices.ContainsFunc(call, erases) { // otherwise it was gone already, or a hidden lease
			replaces[p] = true
			maps.Copy(replaces, p.replaces)
		}
	}
	if p := s.part(node, name, dot); p != nil {
		p.text, p.replaces = value, replaces
	}
}

// part returns a new part, nil if its write is not there.
func (s *SharedFacts) part(node int, name string, dot wire.Dot) *part {
	if !s.Knows(dot) {
		s.report(S17, node, "what it has just written to %s is not there", name)
		return nil
	}
	p := &part{write: s.byDot[dot], name: name}
	s.parts = append(s.parts, p)
	return p
}

// end checks that a node shows some parts no more, and returns those of them that it knew.
func (s *SharedFacts) end(node int, which func(*part) bool) (ended []*part) {
	for _, p := range s.parts {
		if !which(p) || !s.replicas[node].Has(p.dot) {
			continue
		}
		ended = append(ended, p)
		if s.shows(node, p.write) {
			s.report(S17, node, "it has removed %v of %s, and still holds it", p.dot, p.name)
		}
	}
	return ended
}

// Shows checks that a counter, set or register at a node follows from the parts that the node
// holds: its sum, or its texts in order, each once.
func (s *SharedFacts) Shows(node int, name string, sum int64, texts []string) {
	hidden := make(map[*part]bool)
	there := slices.DeleteFunc(slices.Clone(s.parts), func(p *part) bool { return p.name != name || !s.shows(node, p.write) })
	for _, p := range there {
		maps.Copy(hidden, p.replaces)
	}
	var wantSum int64
	var want []string
	for _, p := range there {
		wantSum += p.sum
		if p.text != "" && !hidden[p] {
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
	shown := func(p *part) bool { return p.name == name && slices.Contains(texts, p.text) }
	for _, p := range s.parts {
		if shown(p) && slices.ContainsFunc(s.parts, func(old *part) bool { return p.replaces[old] && shown(old) }) {
			s.report(S17, node, "%s shows %q beside a value that it had replaced", name, p.text)
		}
	}
}
