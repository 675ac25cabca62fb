package seal

import (
	"math/bits"
	"slices"
)

const (
	// windowWords makes a bitmap of 2,048 bits. A sender counts all its receivers' packets
	// with one counter, so at 20 packets a second the window spans 100 s of reordering.
	windowWords = 32
	wordBits    = 64
	windowBits  = windowWords * wordBits

	// windowSpan is how many counters are told apart at most, the newest included. It
	// is a word less than the bitmap, since the newest word is rarely full.
	windowSpan = (windowWords - 1) * wordBits

	// windowLeast is how many are told apart at least: 13 s at 20 packets a second.
	windowLeast = 256

	// windowFew is how many counters a window remembers one by one. That is enough for
	// windowLeast counters of a node that sends to 37 others in turn.
	windowFew = 14
)

// window is a replay window: it admits each counter once, and none that is too far behind
// the newest.
//
// In a large cluster a node hears from each peer only now and then, so it sees few of the peer's
// recent counters. A window therefore begins as a list of counters. When the list is full, the
// window drops the oldest counter, and from then on refuses it and all before it. If the window
// would then span less than windowLeast, it becomes a bitmap as in RFC 6479: a ring of words that
// are cleared and reused as the newest counter advances. It becomes a list again once it holds few
// counters.
//
// The zero value has seen nothing; counters begin at 1.
type window struct {
	top   uint64               // the highest counter seen; 0 before the first
	bits  *[windowWords]uint64 // nil while few is enough
	few   [windowFew]uint16    // the lower bits of the counters within reach, in no order
	reach uint16               // counters up to top - reach are refused; at most windowSpan
	count uint8                // how many are in few
}

// admit reports whether a counter is new, and marks it as seen. It must be
// asked only for packets that proved authentic.
func (w *window) admit(counter uint64) bool {
	if counter+uint64(w.reach) <= w.top {
		return false
	}
	if w.bits != nil {
		return w.mark(counter)
	}
	if counter > w.top {
		w.rise(counter)
	} else if slices.Contains(w.few[:w.count], uint16(counter)) {
		return false
	}
	age := uint16(w.top - counter)
	if w.count == windowFew && !w.shorten(age) {
		w.widen()
		return w.mark(counter)
	}
	if age < w.reach {
		w.few[w.count] = uint16(counter)
		w.count++
	}
	return true
}

// reached returns the value that w.reach will have when counter becomes the newest.
func (w *window) reached(counter uint64) uint16 {
	return uint16(min(uint64(w.reach)+counter-w.top, windowSpan))
}

// rise makes a counter the newest one, and drops the entries of w.few that are then too old.
func (w *window) rise(counter uint64) {
	w.reach = w.reached(counter)
	kept := w.few[:0]
	for _, low := range w.few[:w.count] {
		if age := uint64(w.age(low)) + counter - w.top; age < uint64(w.reach) {
			kept = append(kept, low)
		}
	}
	w.top, w.count = counter, uint8(len(kept))
}

// age returns how far an entry of w.few is behind the newest counter.
func (w *window) age(low uint16) uint16 { return uint16(w.top) - low }

// shorten makes room in w.few for a counter of the given age, by ending the window before the
// oldest counter. It returns false, and changes nothing, if the window would be too short.
func (w *window) shorten(age uint16) bool {
	oldest := age
	for _, low := range w.few[:w.count] {
		oldest = max(oldest, w.age(low))
	}
	if oldest < windowLeast {
		return false
	}
	w.reach = oldest
	if i := slices.IndexFunc(w.few[:w.count], func(low uint16) bool { return w.age(low) == oldest }); i >= 0 {
		w.count--
		w.few[i] = w.few[w.count]
	}
	return true
}

// widen replaces the list w.few by the bitmap.
func (w *window) widen() {
	w.bits = new([windowWords]uint64)
	for _, low := range w.few[:w.count] {
		w.mark(w.top - uint64(w.age(low)))
	}
	w.count = 0
}

// mark marks a counter in the bitmap, and reports whether it is new. The counter must be within
// reach.
func (w *window) mark(counter uint64) bool {
	turned := counter/windowBits > w.top/windowBits
	word := counter / wordBits
	if counter > w.top {
		w.advance(word)
		w.top, w.reach = counter, w.reached(counter)
	}
	bit := uint64(1) << (counter % wordBits)
	slot := &w.bits[word%windowWords]
	if *slot&bit != 0 {
		return false
	}
	*slot |= bit
	if turned {
		w.narrow()
	}
	return true
}

// advance clears the words that come into use when the newest counter moves to
// the given word: at most all of them.
func (w *window) advance(word uint64) {
	current := w.top / wordBits
	for i := range min(word-current, windowWords) {
		w.bits[(current+1+i)%windowWords] = 0
	}
}

// narrow replaces the bitmap by the list w.few, if the counters fill at most half of the list.
func (w *window) narrow() {
	seen := 0
	for _, word := range w.bits {
		seen += bits.OnesCount64(word)
	}
	if seen > windowFew/2 {
		return
	}
	for age := range w.reach {
		counter := w.top - uint64(age)
		if w.bits[counter/wordBits%windowWords]>>(counter%wordBits)&1 == 1 {
			w.few[w.count] = uint16(counter)
			w.count++
		}
	}
	w.bits = nil
}
