package confirm

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/core/swim"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Config has what a [Tracker] needs. All fields are required.
type Config struct {
	ID      member.NodeID
	Swim    *swim.Machine
	Facts   *facts.Store
	Control Congestion
	Out     *effect.Out // of Swim
	// Broadcasts is the machine that carries the writes. Queries about them use it too, under Topic.
	Broadcasts *broadcast.Machine
	Topic      string
	// Backlogged reports whether writes wait for room in the network.
	Backlogged func() bool
	// Hurry sends them without regard to that; see [Wait.Last].
	Hurry func()
	// Probe publishes a broadcast without writes, and returns its number; 0 if there is no room.
	Probe func(now member.Time) uint64
	// Claimed notes that a member says that it has the writes up to one, which must then be verified.
	Claimed func(id member.NodeID, upTo uint64)
}

// Tracker follows the writes of this node to its members. Writes are named by their numbers in the present epoch.
type Tracker struct {
	coverage coverage
	inquiry  inquiry
	waits    confirmations
	reach    reach
	flushes  flushes
	hurry    func()
	facts    *facts.Store

	unsettled bool   // members have changed in this step
	reviewed  uint64 // the version of coverage at the last Review
}

// New returns the tracker of a node that has made no write.
func New(cfg Config) *Tracker {
	t := &Tracker{coverage: coverage{swim: cfg.Swim, control: cfg.Control, backlogged: cfg.Backlogged, claimed: cfg.Claimed}, hurry: cfg.Hurry, facts: cfg.Facts}
	t.inquiry = inquiry{
		id: cfg.ID, topic: cfg.Topic, swim: cfg.Swim, facts: cfg.Facts, broadcasts: cfg.Broadcasts, control: cfg.Control,
		coverage: &t.coverage, out: cfg.Out,
	}
	t.waits = confirmations{swim: cfg.Swim, broadcasts: cfg.Broadcasts, control: cfg.Control, coverage: &t.coverage, inquiry: &t.inquiry}
	t.reach = reach{swim: cfg.Swim, control: cfg.Control, coverage: &t.coverage, probe: cfg.Probe}
	t.flushes = flushes{topic: cfg.Topic, broadcasts: cfg.Broadcasts, control: cfg.Control}
	return t
}

// Add begins a wait. It may end at once.
func (t *Tracker) Add(now member.Time, w *Wait) {
	if w.Last {
		t.hurry()
	}
	t.waits.add(now, w)
}

// Check begins a check. It may end at once.
func (t *Tracker) Check(now member.Time, c *Check) { t.reach.add(now, c) }

// Flush begins a flush. It may end at once.
func (t *Tracker) Flush(now member.Time, f *Flush) { t.flushes.add(now, f) }

// OnWrite notes a write of this node, which waits to be broadcast, and its size.
func (t *Tracker) OnWrite(now member.Time, seq uint64, bytes int) {
	t.coverage.noteWrite(now, seq, bytes)
}

// OnPublished notes the number of the broadcast that carries the waiting writes up to one; 0 if anti-entropy will.
func (t *Tracker) OnPublished(now member.Time, number, upTo uint64) {
	t.waits.onSent(now, upTo)
	t.coverage.noteBroadcast(number, upTo)
}

// OnOvertaken notes that some writes were sent ahead of a long backlog.
func (t *Tracker) OnOvertaken(first, last uint64) { t.waits.onOvertaken(first, last) }

// OnBroadcastEvent takes a receipt, a query or an answer from [Config.Broadcasts]. Receipts and answers must be
// of the present epoch.
func (t *Tracker) OnBroadcastEvent(now member.Time, e *effect.Event) {
	switch e.Kind {
	case effect.ReceiptUpdated:
		t.coverage.onReceipt(now, e)
		t.reach.onReceipt(now, e)
	case effect.QueryReceived:
		t.inquiry.onQuestion(now, e)
	case effect.QueryAnswered:
		t.inquiry.onAnswer(now, e)
		t.flushes.onAnswer(e)
	}
}

// OnRoots compares the roots of shared facts that a member has sent with those of this node.
func (t *Tracker) OnRoots(now member.Time, id member.NodeID, mine, theirs wire.Roots) {
	if mine != theirs {
		t.coverage.noteDifference(now, id, mine, theirs)
		return
	}
	t.coverage.noteAgreement(now, id)
	t.waits.onAgreement(now, id)
}

// OnShown notes that a member has said in another way that it shows all writes up to one.
func (t *Tracker) OnShown(now member.Time, id member.NodeID, seq uint64) {
	t.coverage.confirm(now, id, min(seq, t.coverage.lastWrite())) // it does not follow renewed leases
}

// OnMember takes an event, which may be news of a member. [Tracker.Settle] must follow the last one of a step.
func (t *Tracker) OnMember(now member.Time, e *effect.Event) {
	t.reach.onEvent(now, e)
	if t.coverage.onMember(now, e) {
		t.inquiry.hurry(now)
		t.unsettled = true
	}
	if e.Kind == effect.MemberForgotten {
		t.coverage.forget(e.ID)
	}
}

// OnFoundGone notes a member that was dead or had left when this node first heard of it, so that no event says so.
func (t *Tracker) OnFoundGone(now member.Time, id member.NodeID) {
	t.coverage.onMember(now, &effect.Event{Kind: effect.MemberDied, ID: id})
}

// Settle stops following the writes that all live members have, if the members have changed in this step.
func (t *Tracker) Settle(now member.Time) {
	if t.unsettled {
		t.unsettled = false
		t.coverage.settle(now)
	}
}

// Review ends a step: it answers the queries of others, and ends the waits that are over. It reports whether
// [Tracker.Version] has changed since the last call.
func (t *Tracker) Review(now member.Time) (changed bool) {
	if verified := t.facts.Verified(); verified != t.coverage.verified {
		t.coverage.verified = verified
		t.coverage.changes++
	}
	t.inquiry.answer(now)
	t.waits.look(now)
	changed = t.Version() != t.reviewed
	t.reviewed = t.Version()
	return changed
}

// Inquire asks the members about old writes that some may lack, if that is due, and serves the checks. It belongs to a Tick, before new
// writes are published.
func (t *Tracker) Inquire(now member.Time) {
	t.inquiry.tick(now)
	t.reach.tick(now)
	t.flushes.tick(now)
}

// Tick ends the waits whose time is over, and finds out who holds up the others.
func (t *Tracker) Tick(now member.Time) { t.waits.tick(now) }

// Deadline returns when Inquire, Tick or Review has something to do.
func (t *Tracker) Deadline() member.Time {
	return min(t.inquiry.due(), t.waits.deadline(), t.reach.deadline(), t.flushes.deadline())
}

// Reset begins a new epoch of this node, in which its writes are numbered anew. All waits end.
func (t *Tracker) Reset(now member.Time) {
	t.waits.reset(now)
	t.reach.giveUp()
	t.flushes.endAsking()
	t.coverage.reset()
	t.inquiry.reset()
}

// Version returns a number that changes whenever [Tracker.Reached] may return something else.
func (t *Tracker) Version() uint64 { return t.coverage.version() }

// Reached returns how many live members are known to have seen a write, this node included. There may be more.
func (t *Tracker) Reached(seq uint64) int { return t.coverage.reached(seq) }

// HoldsOnlyCopy reports whether some write may be on no other member.
func (t *Tracker) HoldsOnlyCopy() bool { return t.coverage.holdsOnlyCopy() }

// Sent reports whether a write no longer waits to be broadcast.
func (t *Tracker) Sent(seq uint64) bool { return !t.coverage.awaitsBroadcast(seq) }

// UnderWay reports whether there are writes that were sent, and that some live member other than a laggard may lack.
func (t *Tracker) UnderWay() bool { return t.coverage.underWay() }

// Laggards returns the members for which nothing waits, ordered by ID. The slice is replaced, never changed.
func (t *Tracker) Laggards() []member.NodeID { return t.coverage.laggards }

// Spreading returns how many writes are on their way to some live member.
func (t *Tracker) Spreading() int { return t.coverage.spreading() }

// Uncovered returns how many writes some live member may lack, and since when. Unlike [Tracker.Spreading], it counts
// older writes that a member lacks because it has just joined or returned.
func (t *Tracker) Uncovered() (writes int, oldest member.Time) { return t.coverage.uncovered() }

// Spread returns how long each write took until all live members were known to have it.
func (t *Tracker) Spread() broadcast.Histogram { return t.coverage.durations }

// Agreement returns when a member last knew the same writes as this node, and for how long both have differed
// while neither changed. Each is 0 if that has not happened.
func (t *Tracker) Agreement(id member.NodeID) (inStep member.Time, apart time.Duration) {
	if at := t.coverage.agreed.Find(id); at != nil {
		inStep = *at
	}
	return inStep, t.coverage.peers[id].difference.length()
}

// LastAgreement returns when any member last knew the same writes as this node.
func (t *Tracker) LastAgreement() member.Time { return t.coverage.inStep }
