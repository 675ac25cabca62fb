package confirm

import (
	"cmp"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/index"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast"
	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/swim"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// coverage records which members have the shared facts that this node wrote. It learns that from
// the receipts of broadcasts, and from members that know the same writes as this node.
type coverage struct {
	swim       *swim.Machine
	control    Congestion
	backlogged func() bool
	claimed    func(member.NodeID, uint64) // see [Config.Claimed]
	// verified is [facts.Store.Verified]. What members say of later writes counts only once it has passed them.
	verified uint64
	// pending are the writes of this node that some live member may lack, oldest first. If there
	// are too many, the oldest ones are in backlog.
	pending []ownWrite
	backlog backlog
	last    uint64 // number of the last write of this node in its epoch; 0: none
	sent    uint64 // number of the last one that no longer waits to be broadcast
	count   int    // how many writes this node has made in its epoch
	// floor is a write up to which receipts vouch for all live members, except the laggards and those that
	// receipts have left out; see shownBy.
	floor uint64
	// laggards are the members that were lacking at the end of a [Wait], and have not caught up since, or are still slow.
	// They are ordered by ID. Broadcasts keep the slice, so each change makes a new one.
	laggards []member.NodeID
	// behind bounds how many writes of this node a member may lack since it joined or returned at
	// behindAt. With several such members, it is the largest bound.
	behind   int
	behindAt member.Time
	// durations has how long each write took until all live members were known to have it.
	durations broadcast.Histogram
	// peers says what each member has. A member without an entry lacks no write, as far as is
	// known.
	peers   map[member.NodeID]progress
	agreed  index.Table[member.Time] // when each member last knew the same writes as this node
	inStep  member.Time              // the latest of those times
	short   member.Time              // when a receipt last ended without a member that it had waited for
	changes uint64                   // grows whenever reached or shownBy may return something else
}

// ownWrite is a write of this node that some member may lack.
type ownWrite struct {
	seq       uint64 // of its dot
	broadcast uint64 // number of the broadcast that carries it; 0: none
	confirmed bool   // by its receipt, all members have it but the laggards
	bytes     int32
	at        member.Time
	reached   int // members that have it by the receipts, this node included
	lost      int // members that have died or left since it was made; reached may include them
}

// backlog sums up the oldest pending writes of this node.
type backlog struct {
	writes int
	bytes  int         // of those above the floor
	at     member.Time // when the first of them was made
	last   uint64      // number of the last one
}

// progress is what a member has of this node's writes.
type progress struct {
	upTo uint64 // it has all writes up to this one
	// countedFrom: receipts include this member for writes with larger numbers. It has the special
	// value away (a constant below) while the member is dead or has left.
	countedFrom uint64
	// lacks is how many of the writes up to countedFrom it may lack. While the member is gone,
	// it is how many writes there were when it went.
	lacks      int
	skipped    uint64      // it was a laggard up to this write, so receipts did not wait for it
	back       member.Time // when it joined or returned
	difference *difference // nil while there is none
}

// difference records that this node and a member have different roots of shared facts, and for how
// long neither root has changed. [Tracker.Agreement] reports that time, since a repair would have changed one.
type difference struct {
	mine, theirs wire.Roots
	since, until member.Time // when it was first and last found
}

// length returns for how long the difference has been seen.
func (d *difference) length() time.Duration {
	if d == nil {
		return 0
	}
	return d.until.Sub(d.since)
}

// away is progress.countedFrom of a member that has died or left: no receipt counts it.
const away = ^uint64(0)

// pendingMax bounds the writes that are followed one by one. When there are as many, the older
// half moves to the backlog.
const pendingMax = 4096

// noteWrite notes a write of this node and its size.
func (c *coverage) noteWrite(now member.Time, seq uint64, bytes int) {
	if len(c.pending) == pendingMax {
		c.moveToBacklog(pendingMax / 2)
	}
	c.last = seq
	c.count++
	c.pending = append(c.pending, ownWrite{seq: seq, bytes: int32(bytes), at: now, reached: 1})
}

// noteBroadcast notes the number of the broadcast that carries the waiting writes up to one.
func (c *coverage) noteBroadcast(number, upTo uint64) {
	waiting := c.above(c.sent)
	for i := range len(waiting) - len(c.above(upTo)) {
		waiting[i].broadcast = number
	}
	c.sent = upTo
}

// awaitsBroadcast reports whether a write waits to be broadcast.
func (c *coverage) awaitsBroadcast(seq uint64) bool { return seq > c.sent && seq <= c.last }

// lastAdmitted returns the number of the last write that does not wait for room in the network.
func (c *coverage) lastAdmitted() uint64 {
	if c.backlogged() {
		return c.sent
	}
	return c.last
}

// underWay reports whether there are writes that were sent, and that some live member other than a laggard may lack.
func (c *coverage) underWay() bool {
	open := c.aboveFloor()
	firstSent := len(open) > 0 && open[0].seq <= c.sent
	return c.floor < c.backlog.last || firstSent
}

// bytesUnderWay returns the size of the writes above the floor.
func (c *coverage) bytesUnderWay() int {
	bytes := c.backlog.bytes
	for _, w := range c.aboveFloor() {
		bytes += int(w.bytes)
	}
	return bytes
}

// aboveFloor returns the pending writes that are above the floor.
func (c *coverage) aboveFloor() []ownWrite { return c.above(c.floor) }

// above returns the pending writes that follow one.
func (c *coverage) above(seq uint64) []ownWrite {
	i, _ := slices.BinarySearchFunc(c.pending, seq+1, func(w ownWrite, seq uint64) int { return cmp.Compare(w.seq, seq) })
	return c.pending[i:]
}

// raiseFloor raises the floor to a write, and then past those that are confirmed or no longer pending.
func (c *coverage) raiseFloor(seq uint64) {
	c.floor = max(c.floor, seq)
	if c.floor < c.backlog.last {
		return
	}
	open := c.aboveFloor()
	c.floor, c.backlog.bytes = c.last, 0
	if i := slices.IndexFunc(open, func(w ownWrite) bool { return !w.confirmed }); i >= 0 {
		c.floor = open[i].seq - 1
	}
}

// shownBy returns up to which number a live member is known to show all writes of this node. If receipts have
// left it out for a while, they count again once it is known to have the writes of that time.
func (c *coverage) shownBy(id member.NodeID) uint64 {
	a := c.progressOf(id)
	if c.isLaggard(id) || a.upTo < max(a.countedFrom, a.skipped) {
		return min(a.upTo, c.verified)
	}
	return min(max(a.upTo, c.floor), c.verified)
}

// progressOf returns what a member has. That includes the writes which are no longer pending, since a
// receipt that has counted all members holds for laggards, too.
func (c *coverage) progressOf(id member.NodeID) progress {
	a := c.peers[id]
	if a.upTo >= a.countedFrom && c.backlog.writes == 0 {
		a.upTo = max(a.upTo, c.oldestPending()-1)
	}
	return a
}

// followsFloor reports whether receipts count for a member; see shownBy.
func (c *coverage) followsFloor(id member.NodeID) bool {
	a := c.progressOf(id)
	return !c.isLaggard(id) && a.upTo >= max(a.countedFrom, a.skipped)
}

// readReceipts notes that the members for which no open receipt waits show all writes. awaited is
// [broadcast.Machine.Awaited] or Retrying. For the latter it reports whether that leaves nothing that a question could find out: each member
// that is lacking is a laggard, or is being sent a write again.
func (c *coverage) readReceipts(now member.Time, awaited func(seq uint64) ([]member.NodeID, bool)) (complete bool) {
	if c.floor < c.backlog.last {
		return false
	}
	var missing []member.NodeID
	var read uint64 // the last broadcast
	for _, w := range c.aboveFloor() {
		if w.confirmed || (w.broadcast != 0 && w.broadcast == read) {
			continue
		}
		ids, known := awaited(w.broadcast)
		if w.broadcast == 0 || !known {
			return false
		}
		missing, read = append(missing, ids...), w.broadcast
	}
	complete = true
	for id := range c.swim.Others() {
		switch a := c.peers[id]; {
		case !c.followsFloor(id):
			complete = complete && c.isLaggard(id)
		case !slices.Contains(missing, id):
			a.upTo = c.last
			c.setProgress(id, a)
		}
	}
	c.changes++
	c.settle(now)
	return complete
}

func (c *coverage) isLaggard(id member.NodeID) bool {
	_, found := slices.BinarySearchFunc(c.laggards, id, member.NodeID.Compare)
	return found
}

// addLaggards makes members laggards.
func (c *coverage) addLaggards(ids []member.NodeID) {
	if slices.ContainsFunc(ids, func(id member.NodeID) bool { return !c.isLaggard(id) }) {
		all := slices.Concat(c.laggards, ids)
		slices.SortFunc(all, member.NodeID.Compare)
		c.laggards = slices.Compact(all)
	}
}

// removeLaggard lets receipts and waits include a member again, from the next write on.
func (c *coverage) removeLaggard(id member.NodeID) {
	if !c.isLaggard(id) {
		return
	}
	c.laggards = slices.DeleteFunc(slices.Clone(c.laggards), func(other member.NodeID) bool { return other == id })
	a := c.peers[id]
	a.skipped = c.last
	c.setProgress(id, a)
}

// spreading returns how many writes of this node are on their way to some live member.
func (c *coverage) spreading() int { return c.backlog.writes + len(c.pending) }

// moveToBacklog moves the oldest pending writes to the backlog.
func (c *coverage) moveToBacklog(count int) {
	if c.backlog.writes == 0 {
		c.backlog.at = c.pending[0].at
	}
	c.backlog.writes += count
	for _, w := range c.pending[:count] {
		if w.seq > c.floor {
			c.backlog.bytes = min(c.backlog.bytes+int(w.bytes), 1<<30)
		}
	}
	c.backlog.last = c.pending[count-1].seq
	c.pending = slices.Delete(c.pending, 0, count)
}

// uncovered returns how many writes of this node some live member may lack, and when the first of
// them was made. For a member that joined or returned after that, the time is that of the join or
// return.
func (c *coverage) uncovered() (writes int, oldest member.Time) {
	writes = c.spreading()
	switch {
	case c.backlog.writes > 0:
		oldest = c.backlog.at
	case writes > 0:
		oldest = c.pending[0].at
	}
	if c.behind > writes {
		if writes == 0 || c.behindAt < oldest {
			oldest = c.behindAt
		}
		writes = c.behind
	}
	return writes, oldest
}

// newcomers returns the live members that may lack writes from before they joined or returned.
func (c *coverage) newcomers() (ids []member.NodeID) {
	for id := range c.swim.Others() {
		if c.peers[id].lacks > 0 {
			ids = append(ids, id)
		}
	}
	return ids
}

// onReceipt notes how many members have the writes of a broadcast.
func (c *coverage) onReceipt(now member.Time, e *effect.Event) {
	c.changes++
	if e.Done && !e.Confirmed {
		c.short = now
	}
	c.pending = slices.DeleteFunc(c.pending, func(w ownWrite) bool {
		if w.broadcast != e.Seq || e.Count < e.Total {
			return false
		}
		c.durations.Add(now.Sub(w.at), 1)
		return true
	})
	for i := range c.pending {
		if w := &c.pending[i]; w.broadcast == e.Seq {
			w.reached = max(w.reached, e.Count)
			w.confirmed = w.confirmed || e.Confirmed
		}
	}
	c.raiseFloor(0)
}

// noteAgreement notes that a member knows the same writes as this node, and holds the same values.
func (c *coverage) noteAgreement(now member.Time, id member.NodeID) {
	a := c.peers[id]
	a.difference = nil
	c.setProgress(id, a)
	*c.agreed.Add(id) = now
	c.inStep = now
}

// setProgress records what a member has. While this node writes no shared facts, there is nothing
// to record, and no memory is used.
func (c *coverage) setProgress(id member.NodeID, a progress) {
	if a.lacks == 0 {
		a.back = 0
	}
	if a == (progress{}) {
		delete(c.peers, id)
		if len(c.peers) == 0 {
			c.peers = nil // a map never shrinks
		}
		return
	}
	if c.peers == nil {
		c.peers = make(map[member.NodeID]progress)
	}
	c.peers[id] = a
}

// noteDifference notes that a member knows other writes than this node, or holds other values.
func (c *coverage) noteDifference(now member.Time, id member.NodeID, mine, theirs wire.Roots) {
	a := c.peers[id]
	if a.difference == nil || a.difference.mine != mine || a.difference.theirs != theirs {
		a.difference = &difference{mine: mine, theirs: theirs, since: now}
	}
	a.difference.until = now
	c.setProgress(id, a)
}

// confirm notes that a member has all writes of this node up to the one with number own.
func (c *coverage) confirm(now member.Time, id member.NodeID, own uint64) {
	c.changes++
	c.claimed(id, own)
	if own == c.last && c.control.Pace(now, id) != congestion.Slow {
		c.removeLaggard(id)
	}
	a := c.peers[id]
	a.upTo = max(a.upTo, own)
	if a.upTo >= a.countedFrom {
		a.lacks = 0
	}
	c.setProgress(id, a)
	c.settle(now)
}

// settle removes the pending writes that all live members have.
func (c *coverage) settle(now member.Time) {
	if c.spreading()+c.behind == 0 || c.swim.Live() < 2 {
		return
	}
	all, oldest, most := c.last, c.oldestPending(), c.behind
	c.behind = 0
	for id := range c.swim.Others() {
		a := c.peers[id]
		all = min(all, a.upTo)
		if a.countedFrom != away && a.lacks > c.behind {
			c.behind, c.behindAt = a.lacks, a.back
		}
		if all < oldest && c.behind == most { // the other members can change nothing, and each of them may answer
			break
		}
	}
	c.pending = slices.DeleteFunc(c.pending, func(w ownWrite) bool {
		if w.seq <= all {
			c.durations.Add(now.Sub(w.at), 1)
		}
		return w.seq <= all
	})
	if c.backlog.writes > 0 && c.backlog.last <= all { // each is counted with the time of the first, which is the longest
		c.durations.Add(now.Sub(c.backlog.at), c.backlog.writes)
		c.backlog = backlog{}
	}
	c.raiseFloor(0)
}

// oldestPending returns the least number that all members must have before settle can remove a write.
func (c *coverage) oldestPending() uint64 {
	switch {
	case c.backlog.writes > 0:
		return c.backlog.last
	case len(c.pending) > 0:
		return c.pending[0].seq
	}
	return c.last + 1
}

// onMember handles news of a member that has joined, restarted, returned or gone. After that, the
// receipts of earlier writes no longer say what the member has. It reports whether the news
// changes anything.
func (c *coverage) onMember(now member.Time, e *effect.Event) bool {
	a := c.peers[e.ID]
	foundGone := e.Kind == effect.MemberRefuted && e.Former == 0 // no event has said that it was gone
	switch {
	case e.Kind == effect.MemberJoined, e.Kind == effect.MemberUpdated, foundGone: // it may have restarted without its data
		if e.Former != e.Claim.Epoch {
			c.removeLaggard(e.ID)
		}
		c.agreed.Remove(e.ID)
		a = progress{countedFrom: c.last, lacks: c.count, back: now}
	case e.Kind == effect.MemberSuspected: // nobody waits for it any more
		c.changes++
		return false
	case e.Kind == effect.MemberRefuted && a.countedFrom == away:
		a.countedFrom, a.lacks, a.back = c.last, c.count-a.lacks, now
	case e.Kind == effect.MemberRefuted, a.countedFrom == away: // receipts counted it while it was suspected; or it was gone already
		return false
	case e.Kind == effect.MemberDied, e.Kind == effect.MemberLeft, e.Kind == effect.MemberForgotten:
		a.countedFrom, a.lacks = away, c.count
		for i := range c.pending {
			c.pending[i].lost++
		}
	default:
		return false
	}
	c.changes++
	c.setProgress(e.ID, a)
	c.behind = max(c.behind, a.lacks) // until settle counts it exactly
	return true
}

// forget forgets a member that is no longer listed.
func (c *coverage) forget(id member.NodeID) {
	c.removeLaggard(id)
	c.agreed.Remove(id)
	delete(c.peers, id)
}

// isBackSince reports whether a member that may lack writes has joined, restarted or returned after a time.
func (c *coverage) isBackSince(id member.NodeID, t member.Time) bool { return c.peers[id].back > t }

// version returns a number that changes whenever reached or shownBy may return something else.
func (c *coverage) version() uint64 { return c.changes }

// reached returns how many live members are known to have seen a write of this node in its
// present epoch, this node included. There may be more.
func (c *coverage) reached(seq uint64) int {
	if seq > c.verified && seq <= c.last {
		return 1
	}
	i := slices.IndexFunc(c.pending, func(w ownWrite) bool { return w.seq == seq })
	everywhere := i < 0 && seq > c.backlog.last // all that were members then have it
	count := 1
	for id := range c.swim.Others() {
		a := c.peers[id]
		counted := everywhere && a.countedFrom < seq
		if a.upTo >= seq || counted {
			count++
		}
	}
	if i >= 0 {
		count = max(count, min(c.pending[i].reached-c.pending[i].lost, c.swim.Live()))
	}
	return count
}

// holdsOnlyCopy reports whether no live member is known to show all writes of this node. If no member is live, it reports
// whether a write was still on its way when the last member went, or was made after that.
func (c *coverage) holdsOnlyCopy() bool {
	for id := range c.swim.Others() {
		if c.shownBy(id) >= c.last {
			return false
		}
	}
	if c.swim.Live() > 1 || c.spreading() > 0 {
		return true
	}
	witnessed := 0
	for i := 1; i < c.swim.Len(); i++ {
		witnessed = max(witnessed, c.peers[c.swim.IDOf(i)].lacks)
	}
	return witnessed < c.count
}

// lastWrite returns the number of the last write of this node in its epoch; 0: none.
func (c *coverage) lastWrite() uint64 { return c.last }

// reset begins a new epoch of this node, in which its writes are numbered anew.
func (c *coverage) reset() {
	*c = coverage{swim: c.swim, control: c.control, backlogged: c.backlogged, claimed: c.claimed, durations: c.durations, inStep: c.inStep, changes: c.changes}
	c.changes++
	for i := 1; i < c.swim.Len(); i++ {
		if id := c.swim.IDOf(i); c.swim.IsGone(id) {
			c.setProgress(id, progress{countedFrom: away})
		}
	}
}
