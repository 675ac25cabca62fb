package facts

import (
	"cmp"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// This file is what a node does at the end of a round.

// stable says of each origin which writes some members have all seen.
type stable map[wire.Ref]runs

const (
	// holdMax is for how long absent members hold back a deletion. One that is still remembered has had a day to
	// see it. A node knows nothing of members that died before it joined, so where all hosts are young they would
	// otherwise hold back everything for ever.
	holdMax = 4 * 24 * time.Hour
	// lostAfter is for how long a silent member holds back any number of deletions. Most partitions are shorter.
	lostAfter = 10 * time.Minute
	// readTime is how long readers get to see a tombstone between the end of a round and its removal. A reader that
	// misses one has to read all its keys again.
	readTime = time.Second
	// unmetMax is for how long a node keeps the leases of a writer that it has never met, which may be behind a
	// partition. Members that have met the writer end them sooner, and an audit tells the others.
	unmetMax = 48 * time.Hour
)

// forgettable says which writes a round lets a node forget.
type forgettable struct {
	context *context
	all     stable // the absent members have seen these, too
	present stable // the present ones have seen these
	before  int64  // writes before this time wait for no absent member, in milliseconds since 1970
	shown   uint64 // the edition that readers had at the end of the round
}

func (f *forgettable) has(e *Entry) bool {
	old := e.time.Millis() < f.before // so is the record of a replaced write, which has no time
	return f.all.has(f.context, e) || old && f.present.has(f.context, e)
}

// awaited returns the members that must have seen a deletion. If there are too many tombstones, those that are lost
// do not count, as if they were retired. Otherwise one dead member would let short-lived keys fill the store.
func (r *round) awaited(now member.Time, members, present []Member) []Member {
	if len(present) == len(members) || !r.keys.hasManyTombstones() {
		return members
	}
	return slices.DeleteFunc(slices.Clone(members), func(m Member) bool {
		return !includes(present, m) && r.cfg.Members.Lost(m.ID, now.Add(-lostAfter))
	})
}

// isApart reports whether most members may be out of reach.
func (r *round) isApart(now member.Time) bool { return r.cfg.Members.Apart(now) != member.Never }

// isNewlyApart reports whether that has been so for less than lostAfter.
func (r *round) isNewlyApart(now member.Time) bool {
	since := r.cfg.Members.Apart(now)
	return since != member.Never && now.Sub(since) < lostAfter
}

// abstains reports whether this node takes part in no round. While it is apart, only too many tombstones are a reason for one.
func (r *round) abstains(now member.Time) bool {
	return r.isNewlyApart(now) || (r.isApart(now) && !r.keys.hasManyTombstones())
}

// conclude notes the result of a round that has ended, with the writes that all awaited members have seen.
func (r *round) conclude(all stable) {
	r.result = &forgettable{
		context: r.context, all: all, present: commonOf(r.parts),
		before: int64(r.wall) - holdMax.Milliseconds(), shown: r.readers.edition(),
	}
}

// collect forgets the deletions and the records of replaced writes that the result of the last round allows, unless
// the members have changed since.
func (r *round) collect(now member.Time) {
	f := r.result
	r.result = nil
	if set, _, _ := r.members(); set != r.ended.set || r.isNewlyApart(now) {
		return
	}
	r.settled = r.absent.seen == nil
	for _, o := range r.context.origins {
		if o.garbage > 0 {
			r.keys.sweep(o, func(e *Entry) *Entry { return r.remains(f, e) })
		}
		if len(o.trimmed) > 0 {
			o.trimmed = o.trimmed.without(nil, f.all[o.ref])
		}
	}
	r.settled = r.settled && !slices.ContainsFunc(r.context.active(), r.differs) // the sweep may have made origins active
	r.enough, r.ended.garbage = 0, r.keys.garbage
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
	holder, edition := r.keys.Find(e.Key())
	if e.state&replaced != 0 {
		exists := edition != 0
		if exists && !holder.origin.closed && !all.has(holder) {
			holder.origin.wanted = true
			return e
		}
		return nil
	}
	if edition > all.shown {
		r.settled = false // the next round removes it
		return e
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
	if o.closed {
		o, seq = c.pastOf(o.id), uint64(o.epoch)
	}
	return s[o.ref].has(seq)
}

// hasStrayLeases reports whether an origin has leases, and its writer has left, is forgotten or has restarted.
func (r *round) hasStrayLeases(o *origin, members []Member) bool {
	if o.leases == 0 || r.keys.isAlive(o) {
		return false
	}
	at, found := slices.BinarySearchFunc(members, o.id, byNode)
	return !found || members[at].Epoch > o.epoch
}

// endLeases turns the leases of former members into deletions, like expired values.
func (r *round) endLeases(now member.Time, members []Member) {
	if r.isApart(now) { // their writers may be members on the other side
		return
	}
	for _, o := range r.context.origins {
		if !r.hasStrayLeases(o, members) {
			o.missed = 0
			continue
		}
		o.missed = cmp.Or(o.missed, now)
		_, restarted := slices.BinarySearchFunc(members, o.id, byNode)
		if o.met || restarted || now.Sub(o.missed) >= unmetMax {
			r.keys.endLeases(o)
		}
	}
}
