// Package gap holds the state for repairing the missing broadcasts of one origin.
//
// [Ages] says since when the broadcasts are missing, [Sources] says which peer to ask, and [Pulls] says how much to ask
// for and how long to wait for the response.
package gap

import (
	"iter"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// Ages remembers when this node learned that the missing broadcasts exist. A broadcast that has only just been announced
// may still be in transit, and a broadcast that has been missing for too long has to be given up.
//
// Ages has a fixed size, so consecutive numbers share a time. When it is full, the newest numbers take a later time,
// so that a lack of room never makes the node give up early. The zero value is empty.
type Ages struct {
	marks [6]mark // the first count are in use, in ascending order
	count int
}

// mark says when this node first knew that broadcasts up to top exist. They may still be on their
// way.
type mark struct {
	top uint64
	at  member.Time
}

// markStep is the time within which new numbers share a mark.
const markStep = 10 * time.Millisecond

// Add records that the broadcasts up to top exist.
func (a *Ages) Add(now member.Time, top uint64) {
	switch last := max(a.count-1, 0); {
	case a.count > 0 && top <= a.marks[last].top:
	case a.count > 0 && now.Sub(a.marks[last].at) < markStep:
		a.marks[last].top = top
	case a.count == len(a.marks):
		a.marks[last] = mark{top, now}
	default:
		a.marks[a.count] = mark{top, now}
		a.count++
	}
}

// Trim drops the marks up to the base, since nothing is missing there.
func (a *Ages) Trim(base uint64) {
	n := 0
	for n < a.count && a.marks[n].top <= base {
		n++
	}
	copy(a.marks[:], a.marks[n:a.count])
	a.count -= n
}

// Empty reports whether no numbers are recorded.
func (a *Ages) Empty() bool { return a.count == 0 }

// Oldest returns the time of the lowest numbers.
func (a *Ages) Oldest() member.Time { return a.marks[0].at }

// All yields the last number of each group of numbers, with the group's time, in ascending order.
func (a *Ages) All() iter.Seq2[uint64, member.Time] {
	return func(yield func(uint64, member.Time) bool) {
		for _, m := range a.marks[:a.count] {
			if !yield(m.top, m.at) {
				return
			}
		}
	}
}

// KnownSince returns when this node learned that a broadcast exists, or now if the number is not recorded.
func (a *Ages) KnownSince(now member.Time, seq uint64) member.Time {
	for top, at := range a.All() {
		if top >= seq {
			return at
		}
	}
	return now
}
