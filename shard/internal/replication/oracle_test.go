package replication_test

import (
	"fmt"
	"maps"
	"slices"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
	"github.com/hearsay-gossip/hearsay/shard/internal/replication"
)

// oracle checks guarantees 1 to 5 and 7 of package shard. It sees the messages, the views, and what each copy and disk has, and
// nothing of what a primary believes about those.
type oracle struct {
	failure string // the first
	checks  []func()

	changes  []*change
	observed map[string]*change // the last change of each key on which a finished call has rested

	// isLinearizable is set while no running member has been suspected, and the map has settled between any two crashes.
	isLinearizable bool
	// isOrderly is set while the same holds, apart from power cuts of all members at once.
	isOrderly bool
	// hasLost is set once a primary has counted a loss.
	hasLost bool
	// hasEndedUnsaved is set once a run could not save who went on without it, because its disk did not work, or all members
	// but one crashed together.
	hasEndedUnsaved bool
	// isAloneUnnoticed is set if a member has served alone beside others that were joining or leaving, until the map has settled.
	// Those others may not have saved yet that it is needed after a power cut; see "Exceptions" in package shard.
	isAloneUnnoticed bool
}

// change is the execution of a write by a primary. A retry at another primary may give a write a second one.
type change struct {
	of       *operation
	dot      replica.Dot
	basis    *change       // the last change of the key that the primary had
	replaces []replica.Dot // the values that it has overwritten or deleted
	term     *term
	view     int // the position among the views of the term at which it was made

	isAcknowledged bool
	wasOnOneDisk   bool    // when a primary acknowledged it
	witnesses      []*disk // the working disks of the running members at that time
	failedDisks    []*disk // those that had failed then, or at the end of their last run
	isLost         bool    // faults have destroyed all its copies
}

// history is what the oracle keeps of a run.
type history struct {
	ever replica.Vector // all changes that its copy has ever had
	term *term          // its latest as the primary
	// layoutView is the view that brought the present layout.
	layoutView    *replication.View
	hasServed     bool
	hasLackedRoom bool
	hasLoadedCopy bool           // its disk had a complete copy when it started
	released      replica.Vector // the changes that a primary has told it to discard
}

// term is a member's time as the primary.
type term struct {
	message.Term
	primary *node
	views   []*replication.View
}

// idleKey is written and settled before any fault, and never changed.
const idleKey = "idle"

func (w *world) fail(format string, args ...any) {
	if w.failure == "" {
		w.failure = fmt.Sprintf(format, w.describe(args)...)
		w.log("FAILURE: %s", w.failure)
	}
}

// afterStep runs a check when the present event is over, since the machine may be in the middle of a change.
func (w *world) afterStep(check func()) { w.checks = append(w.checks, check) }

// checkStep checks what must hold between any two events.
func (w *world) checkStep() {
	for _, check := range w.checks {
		check()
	}
	w.checks = w.checks[:0]
	for _, m := range w.machines {
		n := m.run
		if n == nil || n.log == nil || n.shard.Primary() != nil {
			continue
		}
		if !maps.Equal(n.log.given, n.shard.Copy().Seen) {
			w.fail("%v is not the primary and holds %v, but has given its disk %v", n, n.shard.Copy().Seen, n.log.given)
		}
	}
}

func (n *node) noteLayout() {
	n.layoutView = n.view
	serving := 0
	for _, home := range n.view.Homes[0] {
		if n.view.Statuses[home.Run].Phase.Serves() {
			serving++
		}
	}
	if serving == 1 && n.view.Owner(0) == n.status.Run && len(n.view.Peers) > 0 {
		n.world.isAloneUnnoticed = true
	}
	if n.shard.Primary() != nil {
		n.term.views = append(n.term.views, n.view)
	}
}

func (w *world) noteChange(n *node, o *operation, old replica.Record, basis *change) {
	c := &change{of: o, dot: n.shard.Copy().Dedup(o.Session).Dot, basis: basis, term: n.term, view: len(n.term.views) - 1}
	for v := range old.All {
		c.replaces = append(c.replaces, v.Dot)
	}
	for _, earlier := range o.changes {
		if n.shard.Copy().Seen.Has(earlier.dot) {
			w.fail("%v applies %v although it has %v", n, c, earlier)
		}
	}
	for _, other := range w.changes {
		if other.dot == c.dot {
			w.fail("%v and %v have the same dot", other, c)
		}
	}
	o.changes, w.changes = append(o.changes, c), append(w.changes, c)
}

// lastChange returns the latest change of a key that a copy has, or nil.
func (w *world) lastChange(in *replica.Replica, key string) *change {
	for _, c := range slices.Backward(w.changes) {
		if c.of.Key == key && in.Seen.Has(c.dot) {
			return c
		}
	}
	return nil
}

// changeOf returns the change of a write that a response acknowledges.
func (o *operation) changeOf(r message.Response) *change {
	for _, c := range o.changes {
		if c.dot == r.Dot {
			return c
		}
	}
	return nil
}

// checkResponse checks guarantee 1 when a primary responds to a write, be it the first attempt or a retry.
// A read must likewise rest on a replicated change, which is its basis.
func (w *world) checkResponse(t *term, o *operation, r message.Response, basis *change) {
	if r.Status != message.OK {
		return
	}
	var promised *node // the member whose copy will have the change before the caller returns
	if r.Awaits {
		promised = o.caller
	}
	if !o.Op.Writes() {
		isReplicated := func(v *replication.View) bool { return t.hasCopies(v, basis.dot, promised) }
		if basis != nil && !slices.ContainsFunc(t.views, isReplicated) {
			w.fail("%v answers %v by %v, which no other member has had", t.primary, o, basis)
		}
		return
	}
	c := o.changeOf(r)
	if c == nil {
		w.fail("%v acknowledges %v, which nobody has applied", t.primary, o)
		return
	}
	disks := 0
	for _, m := range w.machines {
		if m.disk != nil && m.disk.copy.Seen.Has(c.dot) {
			disks++
		}
		switch n := m.run; {
		case m.disk == nil:
		case n == nil && m.disk.hasEndedUnsaved, n != nil && n.isUnsaved():
			c.failedDisks = append(c.failedDisks, m.disk)
		case n != nil:
			c.witnesses = append(c.witnesses, m.disk)
		}
	}
	c.wasOnOneDisk = disks == 1
	if !t.hasHad(c, promised) {
		w.fail("%v acknowledges %v before enough copies and disks have it", t.primary, c)
	}
}

// checkAck checks that a follower accepts only the changes of its promised term, and that it then has them.
func (w *world) checkAck(n *node, part message.Part, verdict message.Verdict) {
	isMissing := func(c replica.Change) bool { return !n.shard.Copy().Seen.Has(c.Dot) }
	isWrong := part.Term != n.shard.Promised() || slices.ContainsFunc(part.Changes, isMissing)
	if verdict == message.Accepted && isWrong {
		w.fail("%v has promised %v and has %v, but accepts changes of %v", n, n.shard.Promised(), n.shard.Copy().Seen, part.Term)
	}
}

func (w *world) checkAwaited(n *node, r message.Response) {
	if r.Status == message.OK && !n.shard.Copy().Seen.Has(r.Dot) {
		w.fail("%v returns before its copy has %v", n, r.Dot)
	}
}

// hasHad reports whether a change has had enough copies, and enough disks, among the members of the views in which the primary has known it.
// A change stays replicated when its follower is lost, so the two need not be the same view.
func (t *term) hasHad(c *change, promised *node) bool {
	views := t.views
	if c.term == t {
		views = views[c.view:]
	}
	isReplicated := func(v *replication.View) bool { return t.hasCopies(v, c.dot, promised) }
	isDurable := func(v *replication.View) bool { return v.Owner(0) == t.Run && t.hasDisks(v, c.dot) }
	return slices.ContainsFunc(views, isReplicated) && slices.ContainsFunc(views, isDurable)
}

// counted returns the links to the followers of a view that are not still joining. regular lacks the stand-ins that the primary may have
// passed over because they lacked room.
func (t *term) counted(v *replication.View) (regular, all []*link) {
	if len(v.Homes[0]) == 0 || v.Owner(0) != t.Run {
		return nil, nil
	}
	for _, home := range v.Homes[0][1:] {
		k := v.Peers[home.Run].(*link)
		if v.Statuses[home.Run].Phase <= place.Copying {
			continue
		}
		all = append(all, k)
		if !home.StandsIn || !k.to.hasLackedRoom {
			regular = append(regular, k)
		}
	}
	return regular, all
}

// hasCopies reports whether two members of a view have had a change, or the only one, and in two zones if another zone has a copy.
func (t *term) hasCopies(v *replication.View, d replica.Dot, promised *node) bool {
	regular, all := t.counted(v)
	isElsewhere := func(k *link) bool { return k.status.Zone != v.Self.Zone }
	needsZone := slices.ContainsFunc(regular, func(k *link) bool { return isElsewhere(k) && k.behindIn.Before(t.Term) })
	isSecond := func(k *link) bool {
		has := k.to.ever.Has(d) || k.to == promised
		return has && (isElsewhere(k) || !needsZone)
	}
	isAlone := len(regular) == 0 && v.Owner(0) == t.Run
	return isAlone || slices.ContainsFunc(all, isSecond)
}

// hasDisks reports whether two disks of a view have had a change, or all that there are, or one of a pair whose other does not work.
func (t *term) hasDisks(v *replication.View, d replica.Dot) bool {
	regular, all := t.counted(v)
	disks, having := 0, 0
	count := func(n *node, isRequired bool) {
		if n.log != nil && isRequired {
			disks++
		}
		if n.log != nil && n.log.disk.ever.Has(d) {
			having++
		}
	}
	count(t.primary, true)
	for _, k := range all {
		count(k.to, slices.Contains(regular, k))
	}
	serving, isAnyBad := 0, false
	for _, status := range v.Statuses {
		if status.Disk != 0 && status.Phase.Serves() {
			serving++
		}
		isAnyBad = isAnyBad || status.Health != place.Working
	}
	if serving == 2 && isAnyBad {
		return having >= 1
	}
	return having >= min(disks, 2)
}

// checkAdvice checks that a primary lets a member discard its copy only if the shard has enough others of each acknowledged write.
func (w *world) checkAdvice(primary, member *node, from place.Status, held message.Holding, advice message.Advice) {
	if advice&^message.Unavailable != message.Discard {
		return
	}
	if !primary.shard.Copy().Seen.Includes(held.Seen) {
		w.fail("%v has %v, and releases a copy with %v", primary, primary.shard.Copy().Seen, held.Seen)
	}
	if !from.Keeps {
		member.released = held.Seen
	}
	regular, _ := primary.term.counted(primary.layoutView)
	erasesDisk := from.Disk != 0 && !from.Keeps
	for _, c := range w.changes {
		if !c.isAcknowledged || !held.Seen.Has(c.dot) {
			continue
		}
		for _, k := range regular {
			if !k.to.ever.Has(c.dot) {
				w.fail("%v releases a copy with %v, which its follower %v lacks", primary, c, k.to)
			}
		}
		if erasesDisk && (!primary.term.hasHad(c, nil) || !primary.term.hasDisks(primary.layoutView, c.dot)) {
			w.fail("%v releases a disk with %v, which too few others have", primary, c)
		}
	}
}

// checkTakeOver checks guarantees 4 and 7 when a member has become the primary.
func (w *world) checkTakeOver(n *node, verdict replication.Verdict) {
	n.term = &term{Term: n.shard.Promised(), primary: n, views: []*replication.View{n.layoutView}}
	if verdict == replication.Partial {
		w.hasLost = true
	}
	if !w.isOrderly || verdict == replication.Waiting {
		return
	}
	for _, c := range w.changes {
		if !c.isAcknowledged || c.isLost || c.of.isIn(n.shard.Copy().Seen) {
			continue
		}
		switch { // see "Exceptions" in package shard
		case w.hasEndedUnsaved && (c.wasOnOneDisk || n.isBesideStrangers(c)):
		case n.isHiddenByFailedDisks(c):
			w.isOrderly = false // later primaries continue this copy
			return
		default:
			w.fail("%v serves the shard without the acknowledged write %v", n, c)
		}
	}
}

// asked returns a claimant and its peers.
func (n *node) asked() []*node {
	all := []*node{n}
	for _, k := range n.links() {
		all = append(all, k.to)
	}
	return all
}

// isHiddenByFailedDisks reports whether no disk with a copy, among those of a claimant and its peers, could save who has made a change,
// and one of them because it had failed.
func (n *node) isHiddenByFailedDisks(c *change) bool {
	hasAnyFailed := false
	for _, other := range n.asked() {
		d, hasCopy := other.machine.disk, other.hasLoadedCopy || (other != n && other.shard.IsComplete())
		if !hasCopy {
			continue
		}
		if slices.Contains(c.witnesses, d) {
			return false
		}
		hasAnyFailed = hasAnyFailed || (other.hasLoadedCopy && slices.Contains(c.failedDisks, d))
	}
	return hasAnyFailed
}

// isBesideStrangers reports whether a claimant and its peers know only one disk that has a change, because none of them could save
// that its others had joined or returned.
func (n *node) isBesideStrangers(c *change) bool {
	isWitness := func(other *node) bool { return slices.Contains(c.witnesses, other.machine.disk) }
	if slices.ContainsFunc(n.asked(), isWitness) {
		return false
	}
	known, strangers := 0, 0
	for _, m := range n.world.machines {
		hasMet := func(other *node) bool {
			h := other.ledger.Holders().Find(m.disk.id)
			return other.machine == m || (h != nil && h.MayHaveMore())
		}
		switch {
		case m.disk == nil, !m.disk.copy.Seen.Has(c.dot):
		case slices.ContainsFunc(n.asked(), hasMet):
			known++
		default:
			strangers++
		}
	}
	return known == 1 && strangers > 0
}

// isIn reports whether a vector has any change of a write.
func (o *operation) isIn(v replica.Vector) bool {
	return slices.ContainsFunc(o.changes, func(c *change) bool { return v.Has(c.dot) })
}

// checkDeletion checks guarantee 5 when a primary has deleted a key. If it lacks what the caller has seen, it must know of no absent member.
func (w *world) checkDeletion(n *node, o *operation) {
	if n.shard.Copy().Seen.Includes(o.Seen) {
		return
	}
	o.forgets = true
	if len(n.view.Absent) > 0 || n.AwaitsOthers() {
		w.fail("%v executes %v, although an absent member may have what its caller has seen", n, o)
	}
}

// checkRead checks guarantee 4 under any faults: a key that all copies have had is not missing, unless a loss has been counted.
func (w *world) checkRead(n *node, key string, found replica.Record) {
	if key == idleKey && found == "" && !w.hasLost {
		w.fail("%v reports the idle key as missing", n)
	}
	if _, others := found.Cut(); others != "" && w.isLinearizable {
		w.fail("%v has the concurrent values %s of %s", n, valuesOf(found), key)
	}
}

// checkResult checks guarantee 3 when a call returns. basis is the last change of the key before its last attempt.
func (w *world) checkResult(o *operation, r message.Response, basis *change) {
	if r.Status != message.OK {
		if !o.isUncertain && len(o.changes) > 0 {
			w.fail("%v has failed for certain, and has had the effect %v", o, o.changes[0])
		}
		return
	}
	result := basis
	if o.Op.Writes() {
		result = o.changeOf(r)
		result.isAcknowledged = true
	}
	if !w.isLinearizable {
		return
	}
	switch last := w.observed[o.Key]; {
	case !result.follows(o.after):
		w.fail("%v misses %v, which was observed before it began", o, o.after)
	case result.follows(last):
		w.observed[o.Key] = result
	case !last.follows(result):
		w.fail("calls have observed both %v and %v, of which neither follows the other", last, result)
	}
}

// follows reports whether a change is another, or comes after it in the history of its key. nil stands for the beginning.
func (c *change) follows(earlier *change) bool {
	for c != nil && c != earlier {
		c = c.basis
	}
	return c == earlier
}

// noteStop notes the exception to guarantee 3 for a member that stops without an heir, and takes a write along that was never replicated.
func (w *world) noteStop(n *node) {
	for _, c := range w.changes {
		isElsewhere := func(other *node) bool { return other != n && other.ever.Has(c.dot) }
		if !c.isAcknowledged && n.log.disk.copy.Seen.Has(c.dot) && !slices.ContainsFunc(w.runs, isElsewhere) {
			w.isLinearizable = false
		}
	}
}

// isUnsaved reports whether a member's disk has failed, or has not synced since.
func (n *node) isUnsaved() bool { return n.log.disk.hasFailed || n.log.hasMissedSync }

// noteEnd notes the exceptions to guarantee 7 that the end of a run brings.
func (w *world) noteEnd(n *node) {
	if w.isAloneUnnoticed && !n.hasServed {
		w.isLinearizable, w.isOrderly = false, false
	}
	if n.log == nil {
		return
	}
	n.log.disk.hasEndedUnsaved = n.isUnsaved()
	if n.isUnsaved() {
		w.hasEndedUnsaved, w.isLinearizable = true, false
	}
}

// noteFault finds the changes whose last copies a crash or the loss of a disk has just destroyed.
func (w *world) noteFault() {
	for _, c := range w.changes {
		hasCopy := func(m *machine) bool {
			if m.run != nil && m.run.released.Has(c.dot) { // the advice may still be under way
				return false
			}
			if m.run != nil { // if its disk has more, it is about to discard that
				return m.run.shard.Copy().Seen.Has(c.dot)
			}
			return m.disk != nil && m.disk.copy.Seen.Has(c.dot)
		}
		c.isLost = c.isLost || !slices.ContainsFunc(w.machines, hasCopy)
	}
}

// checkEnd checks guarantees 1, 2 and 5 when all members are back, and nothing is under way.
func (w *world) checkEnd() {
	final := w.checkConvergence()
	if final == nil {
		return
	}
	for _, c := range w.changes {
		if !c.isAcknowledged || c.isLost {
			continue
		}
		switch {
		case !final.Seen.Has(c.dot):
			w.fail("the acknowledged write %v is lost, although no fault has destroyed its copies", c)
		case c.of.Op == message.Put && !c.of.hasValueIn(final) && !w.isReplaced(c.of, final):
			w.fail("the value of %v is gone, although no write has replaced it", c)
		}
		w.checkStaysGone(c, final)
	}
}

func (o *operation) hasValueIn(r *replica.Replica) bool {
	return slices.ContainsFunc(r.Get(o.Key).Versions(), func(v replica.Version) bool { return v.Value == string(o.Value) })
}

// isReplaced reports whether a copy has a change whose primary had the value of a write, and has overwritten or deleted it.
func (w *world) isReplaced(o *operation, in *replica.Replica) bool {
	return slices.ContainsFunc(w.changes, func(later *change) bool {
		isOfWrite := func(c *change) bool { return slices.Contains(later.replaces, c.dot) }
		return in.Seen.Has(later.dot) && slices.ContainsFunc(o.changes, isOfWrite)
	})
}

// checkStaysGone checks that the values are gone which an acknowledged change has replaced, or which the caller of a deletion had seen.
func (w *world) checkStaysGone(c *change, final *replica.Replica) {
	for v := range final.Get(c.of.Key).All {
		if slices.Contains(c.replaces, v.Dot) {
			w.fail("the value %s has returned after %v", v.Value, c)
		}
		if c.of.Seen.Has(v.Dot) && !c.of.forgets {
			w.fail("the value %s has outlasted %v, whose caller had seen it", v.Value, c)
		}
	}
}

// checkConvergence checks that the shard has one primary with a complete copy, that its followers have the same, and that no other member
// has kept one. It returns the primary's copy, or nil.
func (w *world) checkConvergence() *replica.Replica {
	var primary *node
	for _, n := range w.running() {
		if n.shard.Primary() != nil {
			primary = n
		}
	}
	if primary == nil || primary.shard.IsUnavailable() {
		w.fail("all members are back, and the shard is not served")
		return nil
	}
	final, copies := primary.shard.Copy(), 0
	for _, n := range w.running() {
		own := n.shard.Copy()
		switch {
		case !n.shard.IsSettled(), n != primary && n.shard.Primary() != nil:
			w.fail("%v has not settled", n)
		case n.shard.IsEmpty():
			continue
		case !maps.Equal(own.Seen, final.Seen), len(slices.Collect(own.Changes(final))) > 0:
			w.fail("%v has %v, and the primary %v has %v", n, own.Seen, primary, final.Seen)
		case n.log != nil && !maps.Equal(n.log.disk.copy.Seen, final.Seen):
			w.fail("%v has %v, and its disk has %v", n, own.Seen, n.log.disk.copy.Seen)
		}
		copies++
	}
	if want := min(w.copies, len(w.machines)); copies != want {
		w.fail("the shard has %d copies, want %d", copies, want)
	}
	return final
}
