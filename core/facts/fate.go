package facts

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/core/agreement"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/wire"
)

// A write is dead if it is known and no longer holds its key. A dead write stays dead, and is dead
// on every node. A node that may have missed forgotten deletions asks a peer which of its entries
// are dead; see audit.
//
// A write is given up if the epoch in which it was made is over before the other members have seen
// it.

const (
	// dotsMax bounds how many writes of a list are handled, since a peer could name 2⁵⁶ in a few
	// bytes.
	dotsMax = 1 << 20
)

// fate returns whether a write is dead, as far as is known here, and whether it was given up.
func (c *context) fate(ref wire.Ref, seq uint64) wire.Fate {
	if !c.dead(ref, seq) {
		return wire.FateUnknown
	}
	if o := c.byRef[ref]; o.id != c.cfg.ID && o.acked != nil && !o.acked.has(seq) {
		return wire.FateGivenUp
	}
	return wire.FateDead
}

// dead reports whether a write is certainly dead. While the log has a record of a replaced write,
// the peer will get the write that replaced it by an exchange, and must not delete its value
// before.
func (c *context) dead(ref wire.Ref, seq uint64) bool {
	o := c.byRef[ref]
	if o == nil || !o.known.has(seq) {
		return false
	}
	if o.epoch == wire.PastEpoch {
		ended := c.endedOrigin(o, seq)
		return ended == nil || len(ended.log) == 0
	}
	e := o.log.get(seq)
	if e == nil || e.Deleted() {
		return !o.trimmed.has(seq) || c.agreed >= agreement.Enough
	}
	// The log has a record. The write is dead anyway if its key was deleted, and the peer may not
	// get the deletion: it is forgotten, its epoch is over, or all peers know the same writes
	// already.
	holder, holds := c.keys.Get(e.Key())
	return !holds || holder.Deleted() && (holder.origin.over || c.agreed >= agreement.Enough)
}

// givenUp reports whether a value was given up, as far as is known here. If this node wrote it, it
// reports whether the application was told so. Such a value must not be stored again, since the
// value that it replaced may still hold the key elsewhere. It is false for deletions, which are
// always applied.
func (c *context) givenUp(e *Entry) bool {
	if e.Deleted() || !e.origin.known.has(e.seq) {
		return false
	}
	return e.origin.reported.has(e.seq) || c.fate(e.origin.ref, e.seq) == wire.FateGivenUp || c.vanished(e)
}

// vanished reports whether a value of an ended epoch has left no trace here, not even a later write of its key. A node
// that has joined after the end cannot tell whether it was given up, and has to allow for that.
func (c *context) vanished(e *Entry) bool {
	if o := e.origin; o.known.top() < wire.SeqMax || o.log.get(e.seq) != nil {
		return false
	}
	latest := c.keys.latestOf(e.Key())
	return latest == nil || e.beats(latest)
}

// markGivenUp records that writes were given up, as a peer has said. Any node that had seen these
// writes was given up as well.
func (c *context) markGivenUp(m wire.Dots) {
	for e := (wire.VectorEntry{}); m.Next(&e); {
		o, gone := c.byRef[e.Ref], runsOf(&e)
		switch {
		case o == nil:
			continue
		case o.id == c.cfg.ID:
			gone = gone.without(nil, o.reported)
		case o.acked == nil:
			o.acked = runs{{To: wire.SeqMax}}
		}
		o.acked = o.acked.without(runs{}, gone)
	}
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

// forgetReplaced removes dead writes, and makes the earlier writes that they had replaced unknown
// again. The earlier writes were replaced only on this node. They may still hold their keys on
// other nodes, which must not be told that they are dead. They come again with a range.
func (c *context) forgetReplaced(deadByKey map[string]*Entry) {
	for _, o := range slices.Clone(c.origins) {
		var gone runs
		c.keys.drop(o, func(e *Entry) bool {
			dead := deadByKey[e.Key()]
			if dead == nil || e.forgotten() || e.state&replaced == 0 && !e.is(dead) {
				return false
			}
			if e.is(dead) {
				c.keys.remove(e)
			} else {
				gone.add(wire.Run{After: e.seq - 1, To: e.seq})
			}
			return true
		})
		if len(gone) == 0 {
			continue
		}
		if past := c.pastOf(o.id); o.over && past != nil {
			o.over = false
			c.forget(past, runs{{After: uint64(o.epoch) - 1, To: uint64(o.epoch)}})
		}
		c.forget(o, gone)
	}
}

// withdrawDeletions undoes the deletions that this node made in epochs that were given up, if no
// other member had seen them: the others still have the values. Values that no other member had
// seen are found by an audit.
func (c *context) withdrawDeletions() {
	void := make(map[string]*Entry)
	for _, o := range c.originsOf(c.cfg.ID) {
		if !o.over {
			continue
		}
		for e := range o.log.from(0) {
			if e.Deleted() && c.keys.holds(e) && !o.acked.has(e.seq) {
				void[e.Key()] = e
				c.cfg.Out.Report(effect.Event{Kind: effect.SharedOrphaned, ID: o.id, Epoch: o.epoch, Seq: e.seq, Key: e.Key()})
			}
		}
	}
	if len(void) > 0 {
		c.forgetReplaced(void)
	}
}

// withdrawLeases removes the tombstones of the leases of this node that have ended before another member
// had seen them. They would replace values here that hold their keys on all other nodes.
func (c *context) withdrawLeases() {
	void := make(map[string]*Entry)
	for _, o := range c.origins {
		if len(o.reported) == 0 {
			continue
		}
		for e := range o.log.from(0) {
			if e.Deleted() && c.keys.holds(e) && o.reported.has(e.seq) {
				void[e.Key()] = e
			}
		}
	}
	if len(void) > 0 {
		c.forgetReplaced(void)
	}
}
