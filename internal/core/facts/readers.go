package facts

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/sorted"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// readers decides what readers see. While this node catches up, they see the state from before
// that. Ranges arrive one origin after the other. So the deletion of a value may arrive long before
// the value that replaced it, and a register that is written often would look empty in between.
type readers struct {
	keys  *keys
	order *order

	shown  sorted.View[*Entry] // what readers see while this node catches up
	broken bool                // order.broken when shown was taken
	from   member.NodeID       // the peer that sends what is missing
	since  member.Time         // when that began
	until  member.Time         // when readers see the present state at the latest; 0: they do already
}

const (
	// bulk is a size in bytes. A range of at least this size is assumed to be one of many.
	bulk = wire.FrameTarget / 2
	// pauseMax is how long readers wait for the next range, and waitMax for all of them.
	pauseMax = time.Second
	waitMax  = 10 * time.Second
)

// hold keeps what readers see as it is, since only a part of the missing writes has arrived.
func (r *readers) hold(now member.Time, from member.NodeID) {
	if r.until == 0 {
		r.shown, r.broken, r.since = r.keys.Snapshot(), r.order.broken, now
	}
	r.from, r.until = from, min(now.Add(pauseMax), r.since.Add(waitMax))
}

// release shows readers the present state from now on.
func (r *readers) release() { *r = readers{keys: r.keys, order: r.order} }

// holding reports whether readers see an earlier state.
func (r *readers) holding() bool { return r.until != 0 }

// refresh updates the snapshot that readers see during a hold. It does not end the hold.
func (r *readers) refresh() {
	if r.holding() {
		r.shown, r.broken = r.keys.Snapshot(), r.order.broken
	}
}

// view returns what readers should see.
func (r *readers) view() sorted.View[*Entry] {
	if r.holding() {
		return r.shown
	}
	return r.keys.Snapshot()
}

// edition returns the edition of the view.
func (r *readers) edition() uint64 {
	if r.holding() {
		return r.shown.Edition()
	}
	return r.keys.Edition()
}

// deadline returns when a hold ends; [member.Never] if there is none.
func (r *readers) deadline() member.Time {
	if r.holding() {
		return r.until
	}
	return member.Never
}

// ShownAfter returns up to which number readers see all writes of an origin that follow one; 0 if they may lack the next.
func (s *Store) ShownAfter(id member.NodeID, epoch member.Epoch, after uint64) uint64 {
	o := s.context.byRef[wire.RefOf(id, epoch)]
	if o == nil || !o.known.has(after+1) || s.Holding() || s.order.skipped {
		return 0
	}
	if s.Has(wire.Dot{Origin: id, Epoch: epoch, Seq: wire.SeqMax}) { // writes of a closed epoch are known, but may not be here
		return 0
	}
	return o.known[o.known.at(after+1)].To
}
