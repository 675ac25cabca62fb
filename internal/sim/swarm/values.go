package swarm

import (
	"cmp"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/sim/check"
	"github.com/hearsay-gossip/hearsay/member"
)

// values checks the entries of stores: they are what was written (S5), keys only go forward (S3), and
// values end by their terms, neither sooner nor later (S10).
type values struct {
	*play
	history *history
}

// roundMax is how long a round of cleanup may be stuck before a node drops expired values on its own.
const roundMax = 10 * time.Minute

// wrote checks that a write is later than all that its writer has held, and expires when it should.
func (v *values) wrote(p *process, w *written, ttl time.Duration) {
	if ttl > 0 && w.entry.Expires() != v.history.wall(p)+uint64(max(ttl.Milliseconds(), 1)) {
		v.checker.Fail(check.S10, p.slot, "its write of %q does not expire after %v", w.entry.Key(), ttl)
	}
	if w.entry.Time() <= p.newest && !v.s.uses(Jump) {
		v.checker.Fail(check.S3, p.slot, "its write of %q is dated before one that it has seen", w.entry.Key())
	}
}

// look checks all entries of a store.
func (v *values) look(p *process) {
	v.checker.Noted(check.S10)
	keys, bytes := 0, 0
	p.expires = 0
	for e := range p.SharedSnapshot().From("") {
		bytes += len(e.Key()) + len(e.Value())
		if e.Visible() {
			keys++
		}
		if e.Time() < p.times[e.Key()] && !v.s.buggified(forgottenNone) {
			v.checker.Fail(check.S3, p.slot, "%q has gone back to an earlier write", e.Key())
		}
		isLater := func(d *written) bool { return d.entry.Time() > e.Time() && p.SharedForgotten(e.Key(), d.dot) }
		if slices.ContainsFunc(v.history.byKey[e.Key()], isLater) {
			v.checker.Fail(check.S3, p.slot, "it holds %q, and remembers a later deletion of it", e.Key())
		}
		p.times[e.Key()], p.newest = e.Time(), max(p.newest, e.Time())
		if w := v.history.byDot[e.Dot()]; w != nil && !isCopy(e, w.entry) {
			v.checker.Fail(check.S5, p.slot, "its entry of %q is not what was written", e.Key())
		}
		if e.Expires() != 0 {
			v.expiring(p, e)
		}
		if e.Leased() {
			v.leased(p, e)
		}
	}
	if stats := p.SharedStats(); stats.Keys != keys || stats.Bytes != bytes {
		v.checker.Fail(check.S5, p.slot, "it counts %d keys and %d bytes, and has %d and %d", stats.Keys, stats.Bytes, keys, bytes)
	}
}

// isCopy reports whether an entry is the original, or its tombstone.
func isCopy(e, original *facts.Entry) bool {
	if e.Key() != original.Key() || e.Time() != original.Time() {
		return false
	}
	sameTerms := e.Expires() == original.Expires() && e.Leased() == original.Leased() && e.Flags() == original.Flags()
	return e.Deleted() || (sameTerms && !original.Deleted() && len(e.Value()) == len(original.Value()))
}

// expiring checks a value with a TTL. A slow node may be late in hiding it, but must know that.
func (v *values) expiring(p *process, e *facts.Entry) {
	left := time.Duration(int64(e.Expires())-int64(v.history.wall(p))) * time.Millisecond
	switch {
	case e.Expired() && left > clockSlack:
		v.checker.Fail(check.S10, p.slot, "it hides %q, which expires in %v", e.Key(), left)
	case e.Expired():
	case left < 0 && !p.SharedOverdue(v.clockOf(p.slot)):
		v.checker.Fail(check.S10, p.slot, "it does not notice that %q has expired", e.Key())
	default:
		p.expires = min(cmp.Or(p.expires, e.Expires()), e.Expires())
	}
}

// leased checks that a lease is void exactly if its writer is not live.
func (v *values) leased(p *process, e *facts.Entry) {
	dot := e.Dot()
	writer, known := p.Lookup(dot.Origin)
	isLive := known && !writer.Claim.State.Gone() && writer.Claim.Epoch == dot.Epoch
	hasLeft := dot.Origin == v.c.ID(p.slot) && writer.Claim.State.Gone()
	if e.Voided() == isLive && !writer.Abandoned && !hasLeft {
		v.checker.Fail(check.S10, p.slot, "the lease %q is void: %v; its writer is live: %v", e.Key(), e.Voided(), isLive)
	}
}

// ended checks a process that holds a value no more. One of the first that end a value for good must have a reason. The others follow it.
func (v *values) ended(p *process, w *written) {
	hasReason := func(first *process) bool {
		if first == nil {
			return false
		}
		if is, _ := holdingOf(first.Machine, w); is == unknown || is == value {
			return false
		}
		return (w.entry.Expires() != 0 && v.hasLapsed(first, w)) || (w.entry.Leased() && v.isStray(first, w))
	}
	if !w.ended && v.history.isLatest(w) && !slices.ContainsFunc(v.history.running, hasReason) {
		v.checker.Fail(check.S10, p.slot, "it has ended the value of %q for good, which its terms do not allow yet", w.entry.Key())
	}
	w.ended = true
}

// hasLapsed reports whether a value has expired by the clocks of all live members. Where these are too few to outvote a
// wrong one, or no round can be held, the clock of the node must have run for the whole TTL without a step.
func (v *values) hasLapsed(p *process, w *written) bool {
	live, all := 0, true
	for other, l := range p.members {
		if l.live != 0 || l.before != 0 {
			live++
		}
		tookPart := l.stayedLive() && !v.c.StateOf(p.slot, other).Gone()
		all = all && (!tookPart || v.history.reached[other] >= w.entry.Expires())
	}
	ttl := time.Duration(int64(w.entry.Expires())-w.entry.Time().Millis()) * time.Millisecond
	run := v.c.Clock(p.slot) - p.stepped
	steady := run >= ttl || run < 2*lookEvery // the step may have come after the end
	count := p.Census()
	alone := count.Apart() || count.Unanswered || p.wasApart || v.c.Clock(p.slot)-p.clockBegan > roundMax
	switch {
	case v.history.reached[p.slot] < w.entry.Expires():
		return false
	case all:
		return live > 2 || steady
	}
	return alone && steady
}

// isStray reports whether a process may take the writer of a lease for gone: it has met it, and it no longer counts in that epoch.
func (v *values) isStray(p *process, w *written) bool {
	if v.s.uses(Rollback) || v.s.uses(Jump) { // a writer repeats its leases in a new epoch, and one that was never met is waited for only so long
		return true
	}
	l := p.members[w.writer]
	writer, _ := p.Lookup(w.dot.Origin)
	counts := l.since <= p.looked && writer.Claim.Epoch == w.dot.Epoch && writer.Claim.State != member.Left
	return !counts && l.first != never
}
