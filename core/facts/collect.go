package facts

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/wire"
)

// This file is what a node does at the end of a round.

// stable says of each origin which writes all members have seen, the dead ones included.
type stable map[wire.Ref]runs

// collect forgets the deletions that all members have seen, and the records of replaced writes. Values that
// have expired by the clocks of all that took part become deletions.
func (r *round) collect(all stable) {
	r.keys.firstExpired = ^uint64(0)
	for _, o := range r.context.origins {
		r.keys.dropExpired(o, r.wall)
		r.keys.sweep(o, func(e *Entry) *Entry { return r.remains(all, e) })
		o.trimmed = o.trimmed.without(nil, all[o.ref])
	}
	r.enough = 0
	r.keys.forgotten.trim(r.cfg.Limits.Forgotten)
}

// remains returns what the log keeps of an entry after a round, nil for nothing. The record of a
// replaced write is dropped only if all members have also seen the write that holds the key.
// Otherwise a member could know the dot of the earlier write, and miss the later one.
func (r *round) remains(all stable, e *Entry) *Entry {
	if !e.spent() || e.Expired() || !all.has(r.context, e) {
		return e
	}
	holder, exists := r.keys.Get(e.Key())
	if e.state&replaced != 0 {
		if exists && !all.has(r.context, holder) {
			return e
		}
		return nil
	}
	r.keys.remove(e)
	if e.time <= r.clock.last { // otherwise it was too far ahead to move the clocks, and later writes may have earlier times
		r.keys.forgotten.horizon = max(r.keys.forgotten.horizon, e.time)
	}
	if r.cfg.Limits.Forgotten == 0 {
		return nil
	}
	e = e.asForgotten()
	r.keys.forgotten.add(e)
	return e
}

// has reports whether all members have seen a write.
func (s stable) has(c *context, e *Entry) bool {
	o, seq := e.origin, e.seq
	if o.over {
		o, seq = c.pastOf(o.id), uint64(o.epoch)
	}
	return s[o.ref].has(seq)
}

// retire gives up the epochs of members that were gone or had restarted by a round that no dead member has
// missed. All members know the same writes of these epochs now. If such a node returns with other writes, they are dead.
func (r *round) retire(members, over []Member, complete uint64) {
	for _, m := range over {
		r.context.noteDeparted(m)
	}
	for _, o := range slices.Clone(r.context.origins) {
		if o.over || o.epoch == wire.PastEpoch || !o.met {
			continue
		}
		at, found := slices.BinarySearchFunc(members, o.id, byNode)
		if found && members[at].Epoch <= o.epoch {
			o.ended = 0
			continue
		}
		if o.ended == 0 {
			o.ended = r.absent.rounds
		}
		switch {
		case o.ended > complete:
		case found && complete == r.absent.rounds:
			r.context.endEpochs(o.id, o.epoch, members[at].Epoch-1)
		default:
			r.context.endEpochs(o.id, o.epoch, o.epoch)
		}
	}
}
