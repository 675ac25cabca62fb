package broadcast

import (
	"math/bits"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// origin is what this node has heard of one member in one epoch. It is changed through its methods.
// If one part sets a field directly, the field's comment names that part in parentheses.
type origin struct {
	id    member.NodeID
	epoch member.Epoch
	// base is the number up to which every broadcast has come or was given up. Broadcast base+1 has
	// not.
	base uint64
	// above is a bitmap of the broadcasts above base that have come. Its first word has the numbers
	// from first on, which is the multiple of 64 at or below base+1.
	first   uint64
	above   []uint64
	top     uint64      // highest number known to exist; >= base
	floor   uint64      // no broadcast up to this number is kept
	expired uint64      // the highest number that was kept for its whole time (intake)
	cameAt  member.Time // when the last broadcast came or was given up (intake)

	// kept is the number of its broadcasts in the window, unfinished ones included. They are linked
	// from the oldest to the newest, in the order in which they came, and bytes is their total size
	// (window).
	kept, bytes    int
	oldest, newest *broadcast
	pages          pages // the same broadcasts by number (window)
	held           int   // complete ordered broadcasts that wait for earlier ones (intake)

	// newsUntil is the time until which digests list the origin even if none of its broadcasts is
	// kept (intake).
	newsUntil member.Time

	// excused is the last number that was published before this node joined. Broadcasts up to it do
	// not count as missed (intake).
	excused     uint64
	late        bool // its last broadcast came when most of the time for comparing it was over (intake)
	orderedSeen bool // an ordered broadcast was delivered (intake)
	overtaken   bool // an ordered broadcast of a later epoch was delivered, so it is too late for those of this one (heard)

	checked   uint64      // version of the members at which epoch was checked (heard)
	pastUntil member.Time // if it is a past: the earliest time at which it ends (heard)
	announced bool        // in digests.news (digests)
	source    *link       // the peer that sent one of its broadcasts last (Machine)
	repair    *repair     // which broadcasts are missing; nil if none are (repairs)
}

// aheadMax is how far above the base a broadcast is accepted. The bitmap then takes 8 KiB, which is
// enough for 13 s of a stream of 5,000 broadcasts a second. Broadcasts further ahead are pulled
// when the base has moved.
const aheadMax = 1 << 16

func (o *origin) life() life { return life{o.epoch, o.id} }

// has reports whether a broadcast has come or was given up.
func (o *origin) has(seq uint64) bool {
	if seq <= o.base {
		return true
	}
	i := (seq - o.first) / 64
	return i < uint64(len(o.above)) && o.above[i]&(1<<(seq%64)) != 0
}

// raiseTop takes note that broadcasts up to a number exist.
func (o *origin) raiseTop(seq uint64) { o.top = max(o.top, seq) }

// recent reports whether digests and the root list the origin: some of its broadcasts are kept, or
// other members may not know yet that they have missed some.
func (o *origin) recent(now member.Time) bool { return o.kept > 0 || now < o.newsUntil }

// tellLate lets digests list an origin for another while if its last broadcast came late, since other
// members may still lack it.
func (o *origin) tellLate(now member.Time) {
	if o.late {
		o.newsUntil = max(o.newsUntil, now.Add(newsMin))
	}
}

// raiseFloor takes note that no broadcasts up to a number will come any more. The floor rises to
// that number, or to the first broadcast that is kept.
func (o *origin) raiseFloor(to uint64) {
	for b := o.oldest; b != nil && to > o.floor; b = b.next {
		to = min(to, b.seq-1)
	}
	o.floor = max(o.floor, to)
}

// mark notes that a broadcast has come. It must be above the base and at most aheadMax ahead.
func (o *origin) mark(seq uint64) {
	o.raiseTop(seq)
	i := int((seq - o.first) / 64)
	for len(o.above) <= i {
		o.above = append(o.above, 0)
	}
	o.above[i] |= 1 << (seq % 64)
}

// step raises the base by one.
func (o *origin) step() {
	o.base++
	if o.base+1 >= o.first+64 {
		o.first += 64
		if len(o.above) > 0 {
			n := copy(o.above, o.above[1:])
			o.above = o.above[:n]
		}
	}
}

// startAt sets the base, and forgets which broadcasts above it have come.
func (o *origin) startAt(base uint64) {
	o.base, o.first, o.above = base, (base+1)&^63, o.above[:0]
	o.raiseTop(base)
}

// startWith marks all broadcasts as heard that an entry of a digest lists. at is when they came; 0 if
// that is not known.
func (o *origin) startWith(e *wire.HeardEntry, at member.Time) {
	o.startAt(e.Base)
	o.floor, o.cameAt = e.Base, at
	for run := (wire.Run{}); e.Above.Next(&run) && run.To-o.base <= aheadMax; {
		for seq := run.After + 1; seq <= run.To; seq++ {
			o.mark(seq)
		}
	}
}

// next returns the first number after the given one that has come or, if set is false, that has
// not. No number beyond the bitmap has come. If the search gets there, next returns the first
// number beyond it.
func (o *origin) next(after uint64, set bool) uint64 {
	seq := max(after, o.base) + 1
	end := o.first + 64*uint64(len(o.above))
	for seq < end {
		word := o.above[(seq-o.first)/64]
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
func (o *origin) nextHeard(after uint64) (wire.Run, bool) {
	end := o.first + 64*uint64(len(o.above))
	start := o.next(after, true)
	if start >= end {
		return wire.Run{}, false
	}
	return wire.Run{After: start - 1, To: o.next(start, false) - 1}, true
}

// runs returns the number of runs of broadcasts above the base that have come.
func (o *origin) runs() (n int) {
	for run, ok := o.nextHeard(o.base); ok; run, ok = o.nextHeard(run.To) {
		n++
	}
	return n
}

// nextHole returns the first run of numbers in (after, to] that have not come; false if there is
// none.
func (o *origin) nextHole(after, to uint64) (wire.Run, bool) {
	start := o.next(after, false)
	if start > to {
		return wire.Run{}, false
	}
	stop := o.next(start, true)
	if stop >= o.first+64*uint64(len(o.above)) {
		stop = to + 1
	}
	return wire.Run{After: start - 1, To: min(stop-1, to)}, true
}

// complete reports whether no broadcast is missing, as far as this node knows.
func (o *origin) complete() bool { return o.base >= o.top }
