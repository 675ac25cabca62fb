package facts

import (
	"github.com/hearsay-gossip/hearsay/internal/core/internal/flow"
	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// A write is dead if it is known and no longer holds its key. A dead write stays dead, and is dead
// on every node. A node that may have missed forgotten deletions asks a peer which of its entries
// are dead; see audit.

// dotsMax bounds how many writes of a list are handled, since a peer could name 2⁵⁶ in a few bytes.
const dotsMax = 1 << 20

// dead reports whether a write is certainly dead. While the log has a record of a replaced write,
// the peer will get the write that replaced it by an exchange, and must not delete its value
// before.
func (c *context) dead(ref wire.Ref, seq uint64) bool {
	o := c.byRef[ref]
	if o == nil || !o.known.has(seq) {
		return false
	}
	if o.epoch == wire.PastEpoch {
		closed := c.closedOrigin(o, seq)
		return closed == nil || len(closed.log) == 0
	}
	e := o.log.get(seq)
	if e == nil || e.Deleted() {
		return !o.trimmed.has(seq) || c.agreed >= flow.AgreeingPeers
	}
	// The log has a record. The write is dead anyway if its key was deleted, and the peer may not
	// get the deletion: it is forgotten, its epoch is closed, or all peers know the same writes
	// already.
	holder, holds := c.keys.Get(e.Key())
	return !holds || holder.Deleted() && (holder.origin.closed || c.agreed >= flow.AgreeingPeers)
}

// replacedTooLate takes a write that a peer holds. If a value of a closed epoch has replaced it here, it returns
// that value. The peer will call it dead without having seen it, and the key would end up empty.
func (c *context) replacedTooLate(ref wire.Ref, seq uint64) *Entry {
	o := c.byRef[ref]
	if o == nil || o.log.get(seq) == nil {
		return nil
	}
	old := o.log.get(seq)
	holder, holds := c.keys.Get(old.Key())
	if !holds || holder.is(old) || !holder.origin.closed || !holder.Visible() || holder.Leased() {
		return nil
	}
	return holder
}

// eachDot calls visit for each write of a list whose origin is known, until visit returns false. It
// stops after dotsMax writes, which are more than can hold keys here.
func (c *context) eachDot(m wire.Dots, visit func(*origin, uint64) bool) {
	left := uint64(dotsMax)
	for e := (wire.VectorEntry{}); left > 0 && m.Next(&e); {
		o := c.byRef[e.Ref]
		if o == nil {
			continue
		}
		for _, r := range runsOf(&e) {
			r.To = min(r.To, r.After+left)
			left -= r.To - r.After
			for seq := r.After + 1; seq <= r.To; seq++ {
				if !visit(o, seq) {
					return
				}
			}
		}
	}
}
