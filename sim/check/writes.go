package check

import (
	"cmp"
	"slices"

	"github.com/hearsay-gossip/hearsay/wire"
)

// write is one write of a shared fact, as its author reported it. No two have the
// same value.
type write struct {
	dot     wire.Dot
	key     string
	value   string
	time    uint64 // by the author's hybrid clock
	expires uint64 // in milliseconds since 1970; 0: never
	deletes bool
	lapsed  bool // see noteLapsed
	buried  bool // a node has turned it into a deletion: it expired before its life was given up, or its lease ended
	leased  bool
	// lost: the last node that was known to have it has lost its memory.
	lost bool
	// dead: a node gave it up while its writer was away; told: the writer was told.
	dead, told bool
	// late: others had already given up the life of its author, which did not know that yet.
	late bool
	// missed are the deletions that are dated after it, were made before its author started, and
	// are unknown to its author. If the others forget them, the write stays.
	missed []*write
}

// compare orders the writes of a key; the largest one wins.
func (w *write) compare(other *write) int {
	return cmp.Or(
		cmp.Compare(w.time, other.time),
		w.dot.Origin.Compare(other.dot.Origin),
		cmp.Compare(w.dot.Epoch, other.dot.Epoch),
		cmp.Compare(w.dot.Seq, other.dot.Seq),
	)
}

// writes has all writes that were ever made, which say what each key must hold.
type writes struct {
	all   []*write
	byDot map[wire.Dot]*write
	keys  []string            // in the order of their first writes
	byKey map[string][]*write // ascending
}

// add notes a write. It reports false if its dot was used before.
func (s *writes) add(w *write) bool {
	if s.byDot == nil {
		s.byDot, s.byKey = make(map[wire.Dot]*write), make(map[string][]*write)
	}
	if s.byDot[w.dot] != nil {
		return false
	}
	s.all = append(s.all, w)
	s.byDot[w.dot] = w
	if s.byKey[w.key] == nil {
		s.keys = append(s.keys, w.key)
	}
	i, _ := slices.BinarySearchFunc(s.byKey[w.key], w, (*write).compare)
	s.byKey[w.key] = slices.Insert(s.byKey[w.key], i, w)
	return true
}

// newest returns the largest write of a key among some, nil if there is none.
func (s *writes) newest(key string, among map[*write]bool) *write {
	for _, w := range slices.Backward(s.byKey[key]) {
		if among[w] {
			return w
		}
	}
	return nil
}
