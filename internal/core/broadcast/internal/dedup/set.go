// Package dedup records which broadcasts a node has received, so that it delivers none twice.
//
// A [Set] has the sequence numbers of one origin in one epoch. When the epoch is over, only its last number stays, in
// [Endings]. A [Digest] encodes this knowledge for a peer.
package dedup

import (
	"math/bits"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// Set holds the sequence numbers of one origin that have arrived or were given up. A node must recognize every
// duplicate, but cannot afford an entry for each message. The set is therefore a base, which stands for all numbers up
// to it, and a bitmap of the later numbers.
//
// The bitmap moves with the base and ends at most [AheadMax] numbers after it, so memory does not grow with the number
// of messages. The base advances only when the caller says so, since each step may release an ordered message.
// The zero value is an empty set.
//
// Origins number their broadcasts consecutively, so the set is both small and exact, which a Bloom filter would not
// be. The numbers begin at 1 and not at random, because receivers would report all lower numbers as missed.
type Set struct {
	// base is the number up to which every broadcast has come or was given up. Broadcast base+1 has
	// not.
	base uint64
	// above is a bitmap of the broadcasts above base that have come. Its first word has the numbers
	// from first on, which is the multiple of 64 at or below base+1.
	first uint64
	above []uint64
	top   uint64 // highest number known to exist; >= base
}

// Base returns the number up to which no broadcast is expected any more.
func (s *Set) Base() uint64 { return s.base }

// Top returns the highest number that is known to exist.
func (s *Set) Top() uint64 { return s.top }

// MayHaveAbove reports whether a broadcast above the base may have arrived. If not, callers need not look there.
func (s *Set) MayHaveAbove() bool { return len(s.above) > 0 }

// BitmapBytes returns the size of the bitmap.
func (s *Set) BitmapBytes() int { return 8 * len(s.above) }

// AheadMax is how far above the base a broadcast is accepted. The bitmap then takes 8 KiB, which is
// enough for 13 s of a stream of 5,000 broadcasts a second. Broadcasts further ahead are pulled
// when the base has moved.
const AheadMax = 1 << 16

// Has reports whether a broadcast has come or was given up.
func (s *Set) Has(seq uint64) bool {
	if seq <= s.base {
		return true
	}
	i := (seq - s.first) / 64
	return i < uint64(len(s.above)) && s.above[i]&(1<<(seq%64)) != 0
}

// RaiseTop takes note that broadcasts up to a number exist.
func (s *Set) RaiseTop(seq uint64) { s.top = max(s.top, seq) }

// Mark notes that a broadcast has come. It must be above the base and at most AheadMax ahead.
func (s *Set) Mark(seq uint64) {
	s.RaiseTop(seq)
	i := int((seq - s.first) / 64)
	for len(s.above) <= i {
		s.above = append(s.above, 0)
	}
	s.above[i] |= 1 << (seq % 64)
}

// Step raises the base by one.
func (s *Set) Step() {
	s.base++
	if s.base+1 >= s.first+64 {
		s.first += 64
		if len(s.above) > 0 {
			n := copy(s.above, s.above[1:])
			s.above = s.above[:n]
		}
	}
}

// StartAt sets the base, and forgets which broadcasts above it have come.
func (s *Set) StartAt(base uint64) {
	s.base, s.first, s.above = base, (base+1)&^63, s.above[:0]
	s.RaiseTop(base)
}

// Load replaces the numbers in the set by those that an entry of a digest lists.
func (s *Set) Load(e *wire.HeardEntry) {
	s.StartAt(e.Base)
	s.LoadRuns(e)
}

// LoadRuns adds the runs of an entry, as far as they are above the base and not too far ahead.
func (s *Set) LoadRuns(e *wire.HeardEntry) {
	for run := (wire.Run{}); e.Above.Next(&run) && run.After >= s.base && run.To-s.base <= AheadMax; {
		for seq := run.After + 1; seq <= run.To; seq++ {
			s.Mark(seq)
		}
	}
}

// next returns the first number after the given one that has come or, if set is false, that has
// not. No number beyond the bitmap has come. If the search gets there, next returns the first
// number beyond it.
func (s *Set) next(after uint64, set bool) uint64 {
	seq := max(after, s.base) + 1
	end := s.first + 64*uint64(len(s.above))
	for seq < end {
		word := s.above[(seq-s.first)/64]
		if !set {
			word = ^word
		}
		if word >>= seq % 64; word != 0 {
			return min(seq+uint64(bits.TrailingZeros64(word)), end)
		}
		seq = (seq | 63) + 1
	}
	return seq
}

// nextHeard returns the first run of broadcasts after the given number that have come; false if
// there is none.
func (s *Set) nextHeard(after uint64) (wire.Run, bool) {
	end := s.first + 64*uint64(len(s.above))
	start := s.next(after, true)
	if start >= end {
		return wire.Run{}, false
	}
	return wire.Run{After: start - 1, To: s.next(start, false) - 1}, true
}

// runs returns the number of runs of broadcasts above the base that have come.
func (s *Set) runs() (n int) {
	for run, ok := s.nextHeard(s.base); ok; run, ok = s.nextHeard(run.To) {
		n++
	}
	return n
}

// NextHole returns the first run of numbers in (after, to] that have not come; false if there is
// none.
func (s *Set) NextHole(after, to uint64) (wire.Run, bool) {
	start := s.next(after, false)
	if start > to {
		return wire.Run{}, false
	}
	stop := s.next(start, true)
	if stop >= s.first+64*uint64(len(s.above)) {
		stop = to + 1
	}
	return wire.Run{After: start - 1, To: min(stop-1, to)}, true
}

// Complete reports whether no broadcast is missing, as far as this node knows.
func (s *Set) Complete() bool { return s.base >= s.top }

// Hash returns the contribution of an origin's set to a [wire.HeardRoot].
func (s *Set) Hash(l Life) uint64 { return wire.HashHeard(l.ID, l.Epoch, s.base, s.first, s.above) }

// Without returns a copy of the set that lacks some numbers. These must be in the set, and less than AheadMax below its top.
func (s *Set) Without(seqs []uint64) Set {
	base := s.base
	for _, seq := range seqs {
		base = min(base, seq-1)
	}
	rest := Set{top: s.top}
	rest.StartAt(base)
	for run, ok := (wire.Run{After: base, To: s.base}), true; ok; run, ok = s.nextHeard(run.To) {
		for seq := run.After + 1; seq <= run.To; seq++ {
			rest.Mark(seq)
		}
	}
	for _, seq := range seqs {
		rest.above[(seq-rest.first)/64] &^= 1 << (seq % 64)
	}
	return rest
}
