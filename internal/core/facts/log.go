package facts

import (
	"cmp"
	"iter"
	"slices"
)

// log has the writes of an origin, ordered by their numbers. It is cut into pieces, none of them
// empty, so that a write that arrives out of order can be inserted without moving all later ones.
type log [][]*Entry

// pieceMax is the most entries in a piece: 4 KiB of pointers.
const pieceMax = 512

// find returns where the record of a write is or, if there is none, where it would be.
func (l log) find(seq uint64) (piece, at int, found bool) {
	last := len(l) - 1
	if last < 0 || l[last][len(l[last])-1].seq < seq {
		return len(l), 0, false
	}
	piece, found = slices.BinarySearchFunc(l, seq, func(p []*Entry, seq uint64) int { return cmp.Compare(p[len(p)-1].seq, seq) })
	if found {
		return piece, len(l[piece]) - 1, true
	}
	at, found = slices.BinarySearchFunc(l[piece], seq, func(e *Entry, seq uint64) int { return cmp.Compare(e.seq, seq) })
	return piece, at, found
}

// last returns the number of the last write, 0 if there is none.
func (l log) last() uint64 {
	if len(l) == 0 {
		return 0
	}
	piece := l[len(l)-1]
	return piece[len(piece)-1].seq
}

// size returns the number of records.
func (l log) size() (n int) {
	for _, piece := range l {
		n += len(piece)
	}
	return n
}

// get returns the record of a write, nil if there is none.
func (l log) get(seq uint64) *Entry {
	if piece, at, found := l.find(seq); found {
		return l[piece][at]
	}
	return nil
}

// from returns the records of all writes from number seq on. The caller may replace records in the
// loop.
func (l log) from(seq uint64) iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) {
		piece, at, _ := l.find(seq)
		for ; piece < len(l); piece, at = piece+1, 0 {
			for _, e := range l[piece][at:] {
				if !yield(e) {
					return
				}
			}
		}
	}
}

// put adds a record. It returns the record of the same write that it replaces, or nil.
func (l *log) put(e *Entry) (old *Entry) {
	piece, at, found := l.find(e.seq)
	if found {
		old, (*l)[piece][at] = (*l)[piece][at], e
		noteRecord(old, e)
		return old
	}
	noteRecord(nil, e)
	if piece == len(*l) {
		if piece == 0 || len((*l)[piece-1]) == pieceMax {
			*l = append(*l, []*Entry{e})
			return nil
		}
		piece--
		at = len((*l)[piece])
	}
	if len((*l)[piece]) == pieceMax {
		l.split(piece)
		if at > pieceMax/2 {
			piece, at = piece+1, at-pieceMax/2
		}
	}
	(*l)[piece] = slices.Insert((*l)[piece], at, e)
	return nil
}

// split splits a full piece into two.
func (l *log) split(piece int) {
	lower, upper := (*l)[piece][:pieceMax/2], (*l)[piece][pieceMax/2:]
	*l = slices.Insert(*l, piece+1, slices.Clone(upper))
	clear(upper)
	(*l)[piece] = lower
}

// keep replaces each record e by remains(e), or removes it if that is nil.
func (l *log) keep(remains func(*Entry) *Entry) {
	kept := (*l)[:0]
	for _, p := range *l {
		left := p[:0]
		for _, e := range p {
			rest := remains(e)
			if noteRecord(e, rest); rest != nil {
				left = append(left, rest)
			}
		}
		clear(p[len(left):])
		last := len(kept) - 1
		switch {
		case len(left) == 0:
		case last >= 0 && len(kept[last])+len(left) <= pieceMax:
			kept[last] = append(kept[last], left...)
		default:
			kept = append(kept, left)
		}
	}
	clear((*l)[len(kept):])
	*l = kept
}

// drop removes the records for which gone returns true.
func (l *log) drop(gone func(*Entry) bool) { l.keep(except(gone)) }

// except returns a function for [log.keep] that removes the records for which gone returns true.
func except(gone func(*Entry) bool) func(*Entry) *Entry {
	return func(e *Entry) *Entry {
		if gone(e) {
			return nil
		}
		return e
	}
}
