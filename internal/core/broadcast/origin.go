package broadcast

import (
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/dedup"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// origin is what this node has heard of one member in one epoch. It is changed through its methods.
// If one part sets a field directly, the field's comment names that part in parentheses.
type origin struct {
	dedup.Set // the numbers that have come or were given up (intake)

	id      member.NodeID
	epoch   member.Epoch
	floor   uint64      // no broadcast up to this number is kept
	expired uint64      // the highest number that was kept for its whole time (intake)
	missed  uint64      // no broadcast above this number was reported as missed (intake)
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

func (o *origin) life() dedup.Life { return dedup.Life{Epoch: o.epoch, ID: o.id} }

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

// startWith marks all broadcasts as heard that an entry of a digest lists. at is when they came; 0 if
// that is not known.
func (o *origin) startWith(e *wire.HeardEntry, at member.Time) {
	o.Load(e)
	o.floor, o.cameAt = e.Base, at
}

// addTo adds the origin to a digest.
func (o *origin) addTo(d *dedup.Digest) { d.Add(o.life(), &o.Set, o.floor) }
