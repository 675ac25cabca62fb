package facts

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// This file is what a node does at the end of a round.

// stable says of each origin which writes some members have all seen.
type stable map[wire.Ref]runs

// A node knows nothing of members that died before it joined. Where all hosts are young, that would hold back
// everything for ever. So two waits have a bound.
const (
	// holdMax is for how long absent members hold back a deletion. One that is still remembered has had a day to
	// see it.
	holdMax = missingMax + 24*time.Hour
	// endMax is for how long they hold back the end of an epoch. Some host must live that long.
	endMax = 48 * time.Hour
)

// forgettable says which writes a round lets a node forget.
type forgettable struct {
	context *context
	all     stable // the absent members have seen these, too
	present stable // nil if they are too few to go on without the others
	before  int64  // writes before this time wait for no absent member, in milliseconds since 1970
}

func (f *forgettable) has(e *Entry) bool {
	old := e.origin.over || e.time != 0 && e.time.Millis() < f.before // the record of a replaced write has no time
	return f.all.has(f.context, e) || old && f.present.has(f.context, e)
}

// collect forgets the deletions that all members have seen, and the records of replaced writes.
func (r *round) collect(all stable, few bool) {
	f := forgettable{context: r.context, all: all, before: int64(r.wall) - holdMax.Milliseconds()}
	if !few {
		f.present = commonOf(r.parts)
	}
	for _, o := range r.context.origins {
		if o.garbage > 0 {
			r.keys.sweep(o, func(e *Entry) *Entry { return r.remains(&f, e) })
		}
		if len(o.trimmed) > 0 {
			o.trimmed = o.trimmed.without(nil, all[o.ref])
		}
	}
	r.enough = 0
	r.keys.forgotten.trim(r.cfg.Limits.Forgotten)
}

// lapsed returns the values that have expired by wall, which the slowest of so many clocks has shown. One
// wrong clock moves the time of one or two members, so these also wait until a value has outlived its TTL.
func (r *round) lapsed(now member.Time, wall uint64, clocks int) (all []*Entry) {
	for _, o := range r.context.origins {
		for e := range r.keys.expiredOf(o) {
			if e.expires <= wall && (clocks > 2 || r.clock.outlived(now, e)) {
				all = append(all, e)
			}
		}
	}
	return all
}

// dropExpired turns the lapsed values into deletions. That is final: a node that lacks a value tells the
// others that it is dead.
func (r *round) dropExpired(now member.Time, wall uint64, clocks int) {
	for _, e := range r.lapsed(now, wall, clocks) {
		r.keys.bury(e)
	}
}

// commonOf returns what all that took part in a round have seen.
func commonOf(parts map[wire.Ref]*knowledge) stable {
	all := make(stable, len(parts))
	for ref, k := range parts { //purity:ok each is copied by itself
		all[ref] = k.common
	}
	return all
}

// remains returns what the log keeps of an entry after a round, nil for nothing. The record of a
// replaced write is dropped only if all members have also seen the write that holds the key.
// Otherwise a member could know the dot of the earlier write, and miss the later one.
func (r *round) remains(all *forgettable, e *Entry) *Entry {
	if !e.spent() || e.Expired() || !all.has(e) {
		return e
	}
	holder, exists := r.keys.Get(e.Key())
	if e.state&replaced != 0 {
		if exists && !holder.origin.over && !all.has(holder) {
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

// tooLate reports whether a range has a write from a former process of its sender, which the round under way
// does not name. This node has said what it knows, so the round would give up the write after readers had
// seen it. If the sender's new process has the write, it names it when it takes part, and sends it again. One
// that takes no part is not waited for.
func (r *round) tooLate(now member.Time, sender member.NodeID, m *wire.Range) bool {
	if r.parts == nil || r.done || now.Sub(r.moved) >= roundEvery {
		return false
	}
	hash, members, _ := r.members()
	if hash != r.set {
		return false
	}
	walk := *m
	for it := (wire.Item{}); walk.Next(&it); {
		if it.Origin != sender || !hasEnded(members, Member{sender, it.Epoch}) {
			continue
		}
		o := r.context.byRef[wire.RefOf(sender, it.Epoch)]
		if o == nil || !o.met || o.known.has(it.Seq) { // a new node gets old epochs, which no round names
			continue
		}
		if k := r.parts[o.ref]; k == nil || !k.any.has(it.Seq) {
			return true
		}
	}
	return false
}

// hasEnded reports whether a node is no member, or one in a later epoch.
func hasEnded(members []Member, m Member) bool {
	at, found := slices.BinarySearchFunc(members, m.ID, byNode)
	return !found || members[at].Epoch > m.Epoch
}

// retire gives up the epochs of members that were gone or had restarted by a round that no dead member has
// missed. All members know the same writes of these epochs now. If such a node returns with other writes, they are dead.
func (r *round) retire(now member.Time, members, over []Member, complete uint64, few bool) {
	for _, m := range over {
		r.context.noteDeparted(m)
	}
	for _, o := range slices.Clone(r.context.origins) {
		if o.over || o.epoch == wire.PastEpoch {
			continue
		}
		at, found := slices.BinarySearchFunc(members, o.id, byNode)
		if found && members[at].Epoch <= o.epoch {
			o.ended = 0
			continue
		}
		if o.ended == 0 {
			o.ended, o.endedAt = r.absent.rounds, now
		}
		agreed, overdue := o.met && o.ended <= complete, !few && now.Sub(o.endedAt) >= endMax
		switch {
		case agreed && found && complete == r.absent.rounds:
			r.context.endEpochs(o.id, o.epoch, members[at].Epoch-1)
		case agreed || overdue:
			r.context.endEpochs(o.id, o.epoch, o.epoch)
		}
	}
}
