package swarm

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/sim/check"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// cleanup checks what stores forget, and when (S13). A write only goes forward at a node, from unknown to forgotten.
type cleanup struct {
	*play
	history *history
	values  *values

	waived int  // how often a process has rightly forgotten a write that a lost member lacks
	ranges bool // the next step gets ranges, after which an audit may repair a wrong value at once
}

const (
	// lookEvery is the time between two looks at the stores. Most of what a cleanup needs takes longer.
	lookEvery = 930 * time.Millisecond
	// cleanupTime is how long a cluster without faults may take to forget its deletions: several rounds.
	cleanupTime = 10 * time.Minute
	// holdMax is for how long dead members hold back a deletion.
	holdMax = 4 * 24 * time.Hour
	// lostAfter is for how long a silent member holds back any number of deletions.
	lostAfter = 10 * time.Minute
)

// watch looks at all stores from now on.
func (cl *cleanup) watch() {
	cl.c.After(lookEvery, cl.watch)
	for _, p := range cl.history.running {
		if p != nil && len(cl.history.all) > 0 {
			cl.look(p)
		}
	}
}

// look checks what has changed in a store since the last look.
func (cl *cleanup) look(p *process) {
	regrouped, apart := cl.history.review(p), cl.isApart(p)
	p.apart = p.apart && apart
	cl.noteCrowding(p)
	roots, edition := p.SharedRoots(), p.SharedSnapshot().Edition()
	changed := roots != p.roots || edition != p.edition
	if changed || p.forgetting {
		p.open = slices.DeleteFunc(p.open, func(w *written) bool { return cl.follow(p, w) == forgotten })
	}
	if changed || regrouped || (p.expires != 0 && cl.history.wall(p) >= p.expires) {
		cl.values.look(p)
	}
	p.looked, p.roots, p.edition, p.forgetting = cl.c.Now(), roots, edition, p.SharedForgetting()
	p.apart, p.wasApart = apart, apart
}

// isApart reports whether a node knows that most members may be out of its reach. After lostAfter, too many
// tombstones are a reason for a round all the same.
func (cl *cleanup) isApart(p *process) bool {
	count, since := p.Census(), p.clockBegan
	if count.Outnumbered != member.Never {
		since = time.Duration(count.Outnumbered)
	}
	if cl.s.buggified(recordsFew) && cl.c.Clock(p.slot)-since >= lostAfter {
		return false
	}
	return count.Apart() || (count.Unanswered && cl.c.Now()-p.began < time.Minute && !cl.s.uses(Jump))
}

// follow checks what has become of a write at a process, and returns that.
func (cl *cleanup) follow(p *process, w *written) holding {
	c := &p.copies[w.number]
	was := *c
	is, holder := holdingOf(p.Machine, w)
	c.holding, c.holder = is, nil
	if is == record && holder != nil {
		c.holder = cl.history.byDot[holder.Dot()]
	}
	switch {
	case is == was.holding:
		return is
	case is == unknown && p == w.by && cl.history.mayBeRepeated(w):
		return is
	case is < was.holding:
		cl.checker.Fail(check.S2, p.slot, "it has gone back to an earlier state of a write of %q", w.entry.Key())
	case was.holding == unknown:
		c.after, c.by, w.had[p.slot] = p.looked, cl.c.Now(), true
		w.ended = w.ended || is != value
		return is
	}
	if was.holding == value && is != record {
		cl.values.ended(p, w)
	}
	if is == forgotten && !cl.mayBeTrimmed(w) {
		cl.forgot(p, w, was, holder)
	}
	return is
}

// mayBeTrimmed reports whether a store with little room may drop the record of a write at any time.
func (cl *cleanup) mayBeTrimmed(w *written) bool {
	again := func(x *written) bool { return x.writer == w.writer && x.number > w.number }
	return cl.s.buggified(recordsFew) && (w.renewed || slices.ContainsFunc(cl.history.byKey[w.entry.Key()], again))
}

// forgot checks a process that has dropped a tombstone or a record. holder is what holds the key now.
func (cl *cleanup) forgot(p *process, w *written, was copyOf, holder *facts.Entry) {
	cl.checker.Noted(check.S13)
	key := w.entry.Key()
	switch {
	case p.apart:
		cl.checker.Fail(check.S13, p.slot, "it has forgotten a write of %q while most members may be out of reach", key)
	case cl.isOwed(p, w, (was.holding == tombstone && holder == nil) || cl.history.isLatest(w)):
		cl.checker.Fail(check.S13, p.slot, "it has forgotten a write of %q that a member which counts has not got", key)
	case was.holder != nil && holder != nil && holder.Dot() == was.holder.dot && cl.isOwed(p, was.holder, true):
		cl.checker.Fail(check.S13, p.slot, "it has forgotten that a value of %q was replaced, and a member that counts has not got the new one", key)
	case was.holding == tombstone && holder == nil:
		cl.forgotDeletion(p, w)
	}
}

// isOwed reports whether a member that counts for a process has never had a write. A live one counts. If the write
// decides its key, so does a dead one that the process has listed for as long as it has known the write.
func (cl *cleanup) isOwed(p *process, w *written, decides bool) bool {
	waitsForDead := decides && int64(cl.history.wall(p))-w.entry.Time().Millis() < holdMax.Milliseconds()
	for other, l := range p.members {
		counts := l.stayedLive() || (waitsForDead && l.since <= p.copies[w.number].after)
		if !counts || cl.history.hasHad(other, w) {
			continue
		}
		if l.stayedLive() || !cl.mayWaive(p, other) {
			return true
		}
		cl.waived++
	}
	return false
}

// mayWaive reports whether a process has just had too many tombstones, and lists a member as crashed, as replaced, or
// as dead for lostAfter.
func (cl *cleanup) mayWaive(p *process, other int) bool {
	v, _ := p.Lookup(cl.c.ID(other))
	isLost := v.Standing != member.Silent || cl.c.Clock(p.slot)-time.Duration(v.Since) >= lostAfter
	return isLost && p.crowded > 0 && cl.c.Now()-p.crowded <= 3*lookEvery
}

// noteCrowding notes whether the hidden keys of a store with little room outnumber its live keys.
func (cl *cleanup) noteCrowding(p *process) {
	if !cl.s.buggified(recordsFew) {
		return
	}
	live := p.SharedStats().Keys
	if p.SharedSnapshot().Len()-live > max(live, 1) {
		p.crowded = cl.c.Now()
	}
}

// forgotDeletion checks that no write which is older than a forgotten deletion can still arrive by itself.
func (cl *cleanup) forgotDeletion(p *process, d *written) {
	for _, w := range cl.history.all[:d.number] {
		l := p.members[w.writer]
		tookPart := l.stayedLive() && l.live == w.dot.Epoch && !cl.s.uses(Rollback)
		if tookPart && !p.SharedHas(w.dot) {
			cl.checker.Fail(check.S13, p.slot, "it has forgotten the deletion of %q, and lacks an earlier write of a live member", d.entry.Key())
		}
	}
	if cl.s.uses(Jump) { // a store ignores times that are far ahead
		return
	}
	p.horizon = max(p.horizon, d.entry.Time())
	if p.SharedHorizon() < p.horizon {
		cl.checker.Fail(check.S13, p.slot, "it has forgotten the deletion of %q, and would take a late write from before it", d.entry.Key())
	}
}

// restored checks that a store with the state of a process that has just started ignores a write which is as old as what it has forgotten.
func (cl *cleanup) restored(p *process) {
	if p.horizon == 0 {
		return
	}
	state := p.SharedState()
	store := facts.New(0, facts.Config{
		ID: cl.c.ID(p.slot), Epoch: cl.c.Epoch(p.slot), Out: new(effect.Out), Wall: cl.c.Wall(p.slot).UnixNano(), State: state.Records(),
	})
	late := wire.FactWrite{Item: wire.Item{Dot: wire.Dot{Origin: member.NodeID{1}, Epoch: 1, Seq: 1}, Time: uint64(p.horizon), Key: []byte("late")}}
	if _, err := store.Take(0, late.AppendBody(nil)); err != nil || store.Has(late.Dot) {
		cl.checker.Fail(check.S13, p.slot, "after its restart it takes a write from before a deletion that it has forgotten")
	}
}

// receiving looks at a payload that a node is about to get.
func (cl *cleanup) receiving(payload []byte) {
	cl.ranges = len(payload) > 0 && wire.Type(payload[0]) == wire.TypeRange
}

// stepped checks what ranges have brought, and that a node which is apart takes no part in a round.
func (cl *cleanup) stepped(p *process, out *core.Output) {
	if cl.ranges {
		cl.ranges = false
		cl.values.look(p)
	}
	cl.noteCrowding(p)
	apart := cl.isApart(p)
	p.apart, p.wasApart = p.apart && apart, p.wasApart || apart
	if !p.apart {
		return
	}
	for i := range out.Packets {
		if payload := out.Packets[i].Payload; len(payload) > 0 && wire.Type(payload[0]) == wire.TypeRound {
			cl.checker.Fail(check.S13, p.slot, "it takes part in a round of cleanup while most members may be out of reach")
		}
	}
}

// hasGarbage reports whether a store has something left to forget. It does not rely on the store's own count alone.
func hasGarbage(m *core.Machine) bool {
	for e := range m.SharedSnapshot().From("") {
		writer, _ := m.Lookup(e.Dot().Origin)
		hasRestarted := !writer.Claim.State.Gone() && writer.Claim.Epoch > e.Dot().Epoch
		if e.Deleted() || (e.Leased() && hasRestarted) {
			return true
		}
	}
	return m.SharedForgetting()
}
