package confirm

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast"
	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/swim"
	"github.com/hearsay-gossip/hearsay/member"
)

// Wait waits until readers at the other members see all writes of shared facts that this node has made so
// far. As a rule it does not wait for suspects and laggards, and never for longer than a bound. It is kept
// until Done is set, in this step or a later one.
type Wait struct {
	// Then, if set, is called in the step that sets Done. It may read members, and must not step the machine.
	Then func()
	// Last says that this node is about to leave, so its writes no longer give way to those of others.
	Last bool

	Done bool
	// Lacking are the members that are alive or suspect, and not known to show all of those writes.
	Lacking []member.NodeID

	upTo    uint64 // number of the last write
	began   member.Time
	sent    member.Time // when its last write got room in the network; began if it did not have to wait
	timeout effect.Timer
}

// confirmations decides when a [Wait] is done.
//
// As a rule the receipt of the writes' broadcast says so, which costs nothing. If the receipt is late, it often
// tells for whom it waits. Otherwise all members are asked, and answer by name. A member that is lacking at the end of
// a wait becomes a laggard, and so does a slow one that holds a wait up. It stays one until it has caught up, and is prompt.
type confirmations struct {
	swim       *swim.Machine
	broadcasts *broadcast.Machine
	control    Congestion
	coverage   *coverage
	inquiry    *inquiry

	waiting []*Wait     // in the order of upTo and of their timeouts
	seen    uint64      // the version of coverage at the last look
	looked  member.Time // when the waits were last found late
	reading member.Time // until when this node reads the datagrams that may end them
	warned  member.Time // when a wait last ended without some member
	// lostWrites runs while a wait may be for writes of an epoch that has ended, which nobody follows.
	lostWrites effect.Timer
	overtaken  uint64 // the last write that was sent ahead of a backlog
}

const (
	// confirmWait is the bound on a LAN. It outlasts several repetitions of a lost packet, and a long pause of a
	// busy host. On slow links the bound is confirmTrips round trips, and confirmByte for each byte under way,
	// but no more than confirmWaitMax.
	confirmWait    = time.Second
	confirmTrips   = 12
	confirmByte    = time.Microsecond
	confirmWaitMax = 10 * time.Second
	// A receipt is late after receiptWait, receiptTrips round trips, and receiptShare for each member. It takes
	// two or three round trips, and a question costs three times as many packets as a write.
	receiptWait  = 50 * time.Millisecond
	receiptTrips = 4
	receiptShare = 100 * time.Microsecond
)

// bound returns how long members may take for writes of some bytes.
func bound(roundTrip time.Duration, bytes int) time.Duration {
	return min(max(confirmTrips*roundTrip+time.Duration(bytes)*confirmByte, confirmWait), confirmWaitMax)
}

// add begins a wait.
func (cs *confirmations) add(now member.Time, w *Wait) {
	c := cs.coverage
	*w = Wait{Then: w.Then, upTo: c.lastWrite(), began: now, sent: now}
	if cs.lostWrites.Running(now) {
		w.end(cs.lacking(away))
		return
	}
	if w.upTo == cs.overtaken && cs.isHeld(w) {
		w.end(cs.lacking(w.upTo))
		return
	}
	until := now.Add(bound(cs.control.Overall().Mean, c.bytesUnderWay()))
	if n := len(cs.waiting); n > 0 {
		until = max(until, cs.waiting[n-1].timeout.Deadline())
	}
	w.timeout.Set(until)
	cs.waiting = append(cs.waiting, w)
	cs.settle(now)
}

// onSent lets the time of the waits begin anew whose writes have waited for room in the network until now.
func (cs *confirmations) onSent(now member.Time, upTo uint64) {
	c := cs.coverage
	if !c.backlogged() {
		return
	}
	for _, w := range cs.waiting {
		if w.upTo > c.sent && w.upTo <= upTo {
			w.sent = now
			w.timeout.Set(min(now.Add(bound(cs.control.Overall().Mean, c.bytesUnderWay())), w.began.Add(confirmWaitMax)))
		}
	}
	c.changes++
}

// onOvertaken ends the waits for writes that were sent ahead of a long backlog. The members are lacking, since they have yet to
// get the earlier writes.
func (cs *confirmations) onOvertaken(first, last uint64) {
	cs.overtaken = last
	cs.waiting = slices.DeleteFunc(cs.waiting, func(w *Wait) bool {
		if w.upTo >= first && cs.isHeld(w) {
			w.end(cs.lacking(w.upTo))
		}
		return w.Done
	})
}

// isHeld reports whether a write of a wait has yet to get room in the network. That is no fault of any member.
func (cs *confirmations) isHeld(w *Wait) bool { return w.upTo > cs.coverage.lastAdmitted() }

// endOf returns when a wait ends at the latest.
func (cs *confirmations) endOf(w *Wait) member.Time {
	if cs.isHeld(w) {
		return w.began.Add(confirmWaitMax)
	}
	return w.timeout.Deadline()
}

func (w *Wait) end(lacking []member.NodeID) {
	w.Done, w.Lacking = true, lacking
	if w.Then != nil {
		w.Then()
	}
}

// onAgreement notes that a member has all writes, since its roots are those of this node. No wait rests on that:
// readers at a member that is catching up see the writes only after this node's answer to those roots.
func (cs *confirmations) onAgreement(now member.Time, id member.NodeID) {
	if len(cs.waiting) == 0 {
		cs.coverage.confirm(now, id, cs.coverage.lastWrite())
	}
}

// look ends the waits that are over, if more is known than at the last look.
func (cs *confirmations) look(now member.Time) {
	if len(cs.waiting) > 0 && cs.seen != cs.coverage.version() {
		cs.settle(now)
	}
}

// settle ends the waits that are over.
func (cs *confirmations) settle(now member.Time) {
	c := cs.coverage
	awaited, all := cs.shown(cs.waiting[0].upTo)
	var behind []member.NodeID // lack some write; found once for all waits
	ended := 0
	for _, w := range cs.waiting {
		held := cs.isHeld(w) // also if all members are laggards, or the client would only speed up
		if (w.upTo > awaited || held) && now < cs.endOf(w) {
			break
		}
		var lacking []member.NodeID
		if w.upTo > all {
			if behind == nil {
				behind = cs.lacking(c.lastWrite())
			}
			lacking = slices.DeleteFunc(slices.Clone(behind), func(id member.NodeID) bool { return c.shownBy(id) >= w.upTo })
		}
		if !held {
			cs.leaveOut(now, lacking, w.upTo)
		}
		w.end(lacking)
		ended++
	}
	cs.waiting = slices.Delete(cs.waiting, 0, ended)
	cs.seen = c.version()
}

// leaveOut makes laggards of the members that lack the writes up to a number. All others show those.
func (cs *confirmations) leaveOut(now member.Time, lacking []member.NodeID, upTo uint64) {
	if len(lacking) > 0 {
		cs.warned = now
		cs.coverage.addLaggards(lacking)
	}
	cs.coverage.raiseFloor(upTo)
}

// shown returns up to which number the writes of this node are shown by the members that are waited for, and by all
// live ones. Once both are below enough, they may be too high.
func (cs *confirmations) shown(enough uint64) (awaited, all uint64) {
	c := cs.coverage
	awaited, all = c.lastWrite(), c.lastWrite()
	for id, state := range cs.swim.Others() {
		upTo := c.shownBy(id)
		all = min(all, upTo)
		if state == member.Alive && !c.isLaggard(id) {
			awaited = min(awaited, upTo)
		}
		if awaited < enough {
			break
		}
	}
	return awaited, all
}

// lacking returns the live members that are not known to show the writes up to a number.
func (cs *confirmations) lacking(upTo uint64) (ids []member.NodeID) {
	for id := range cs.swim.Others() {
		if cs.coverage.shownBy(id) < upTo {
			ids = append(ids, id)
		}
	}
	return ids
}

// askDue returns when to ask the members. While a wait lasts, the pauses double. While waits end without some
// members, they are asked at a steady pace whether they have caught up.
func (cs *confirmations) askDue() member.Time {
	due, asked := member.Never, max(cs.inquiry.askedAt, cs.looked)
	live := cs.swim.Live()
	pause := max(inquiryPause, cs.control.Overall().Mean)
	if cs.warned > asked && len(cs.coverage.laggards) > 0 {
		due = asked.Add(pause + time.Duration(live)*inquiryShare)
	}
	if len(cs.waiting) > 0 && !cs.isHeld(cs.waiting[0]) {
		began := cs.waiting[0].sent
		last := max(began, asked)
		trips := receiptTrips*cs.control.Overall().Mean + time.Duration(live)*receiptShare
		due = min(due, last.Add(max(receiptWait+trips, last.Sub(began))))
		if short := cs.coverage.short; short > asked { // a member holds a write back until an earlier one has come
			due = min(due, max(short, asked.Add(min(trips, pause))))
		}
	}
	return max(due, cs.reading)
}

func (cs *confirmations) deadline() member.Time {
	if len(cs.waiting) == 0 {
		return cs.askDue()
	}
	return min(cs.askDue(), cs.endOf(cs.waiting[0]))
}

func (cs *confirmations) tick(now member.Time) {
	if len(cs.waiting) > 0 && now >= cs.endOf(cs.waiting[0]) {
		cs.prolong()
		cs.coverage.readReceipts(now, cs.broadcasts.Awaited) // they may tell who need not be named
		cs.settle(now)
	}
	if now >= cs.askDue() && !cs.readsFirst(now) {
		cs.onLate(now)
	}
}

// readsFirst puts off a question while this node has yet to read datagrams from the first half of the oldest wait.
func (cs *confirmations) readsFirst(now member.Time) bool {
	if len(cs.waiting) == 0 {
		return false
	}
	again, unread := cs.control.MayBeUnread(now, now.Add(-now.Sub(cs.waiting[0].sent)/2))
	if unread {
		cs.reading = again
	}
	return unread
}

// prolong gives the waits the bound of the present round trip, which the pauses between questions follow, too. Otherwise
// a wait that began before a burst could end before its question is due.
func (cs *confirmations) prolong() {
	longest := bound(cs.control.Overall().Mean, 0)
	for _, w := range cs.waiting {
		w.timeout.Set(max(w.timeout.Deadline(), w.began.Add(longest)))
	}
}

// onLate finds out who holds up the waits, and whether laggards have caught up. A question costs three times as many
// packets as a write, and repairs losses. So it is not asked if the members that are lacking are known, and only late.
func (cs *confirmations) onLate(now member.Time) {
	c := cs.coverage
	cs.looked = now
	known := c.readReceipts(now, cs.broadcasts.Retrying)
	if len(cs.waiting) > 0 {
		cs.leaveOutSlow(now)
		cs.settle(now)
	}
	ask := slices.ContainsFunc(c.laggards, func(id member.NodeID) bool {
		return cs.control.Pace(now, id) != congestion.Slow && cs.control.Timeouts(id) == 0
	})
	if !ask && len(cs.waiting) > 0 {
		lost := func(id member.NodeID) bool {
			return cs.control.Pace(now, id) == congestion.Prompt && (!known || cs.control.Timeouts(id) > 0)
		}
		nobodyTells := !known && !cs.inquiry.covers(now, cs.waiting[0].upTo)
		// Resends back off, and make a member look slow. Where no queue explains that, a question is the quicker repair.
		overdue := cs.control.Unqueued(now) && now.Sub(max(cs.inquiry.askedAt, cs.waiting[0].sent)) > inquiryAgain
		ask = nobodyTells || overdue || slices.ContainsFunc(cs.holdingUp(), lost)
	}
	if ask {
		cs.inquiry.ask(now)
	}
}

// holdingUp returns the members for which the oldest wait waits.
func (cs *confirmations) holdingUp() []member.NodeID {
	return slices.DeleteFunc(cs.lacking(cs.waiting[0].upTo), cs.coverage.isLaggard)
}

// leaveOutSlow makes laggards of the slow members that hold up the oldest wait, if at least half of the members do not. The others
// that do are pinged, since this node does not measure those that get its writes from delegates.
func (cs *confirmations) leaveOutSlow(now member.Time) {
	c := cs.coverage
	late := cs.holdingUp()
	if len(late) > min((cs.swim.Live()-1)/2, inquiryPings) {
		return
	}
	for _, id := range late {
		switch {
		case cs.control.Pace(now, id) == congestion.Slow:
			c.addLaggards([]member.NodeID{id})
		case cs.control.Timeouts(id) == 0 && !cs.swim.Busy(now, id) && cs.control.Spend(now, congestion.Repair):
			cs.swim.Ping(id, effect.Datagram)
		}
	}
}

// reset ends the epoch of this node. It is called before coverage forgets the writes.
func (cs *confirmations) reset(now member.Time) {
	for _, w := range cs.waiting {
		w.end(cs.lacking(w.upTo))
	}
	cs.waiting = nil
	cs.overtaken = 0
	if _, all := cs.shown(0); all < cs.coverage.lastWrite() {
		cs.lostWrites.Start(now, confirmWait)
	}
}
