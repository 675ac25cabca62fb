package broadcast

import (
	"fmt"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/pacing"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/reliable"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// receipts counts how many members each broadcast has reached, and limits the messages of this node
// that are under way.
type receipts struct {
	*common
	links  *links
	window *window

	changed   []*tally // receipts that have changed since the last flush
	spare     []*tally // for reuse
	own       load
	ownSmall  load         // the part of own that is not large
	freed     uint64       // how often a message of this node has made room for others; see [Machine.Freed]
	lagging   []*tally     // large messages of this node that some members have not acknowledged in time, the oldest first
	spreading []*tally     // large messages of this node that the link is carrying to most members, the oldest first
	look      effect.Timer // until the next look at them; see tick
	allowance pacing.Allowance
	roll      roll // see rollCall
}

// roll is the other live members of one version, as reports sum them up.
type roll struct {
	version uint64
	summed  bool // false without [Config.Sums]
	sum     uint32
}

// rollCall returns the roll of the present members.
func (rc *receipts) rollCall() roll {
	if v := rc.cfg.Members.Version(); rc.cfg.Sums && (!rc.roll.summed || rc.roll.version != v) {
		rc.roll = roll{version: v, summed: true}
		for _, c := range rc.cfg.Members.Live() {
			if c.ID != rc.cfg.ID {
				rc.roll.sum += wire.Mark(c.ID)
			}
		}
	}
	return rc.roll
}

// load has the number and the bytes of the messages of this node that hold back the publisher.
// late has the bytes of large messages that no longer do, but are kept for members that have not
// acknowledged them in time, and spreading those of receipts.spreading.
type load struct{ count, bytes, late, spreading int }

// tally counts the members that a broadcast, or one chunk of it, has reached. At the origin it is
// for all members and becomes the receipt. At a delegate it is for one span and becomes the
// report. It is complete when all relays by which this node has passed the broadcast on are closed.
//
// No tally counts a member twice, however many relays the member got, since a member that has
// the complete broadcast says so in the ack of one relay only.
type tally struct {
	reached int
	sum     uint32  // of the marks of those members, without this node and the laggards
	open    int     // relays that are not closed yet
	done    bool    // complete
	parent  arrival // the relay that asked for the report; zero at the origin

	// The rest is only set at the origin.
	epoch       member.Epoch
	seq         uint64
	live        int             // members when it was published
	laggards    []member.NodeID // see [Config.Laggards]
	awaited     int             // how many of the other members have yet to be counted
	roll        roll            // of those others
	bytes       int
	published   member.Time
	acked       member.Time // when a relay was last acknowledged; 0: none was (tree)
	ackedBefore uint64      // allowance.Acked() when it was published
	changed     bool        // in receipts.changed
	// prompt counts the relays that hold back the publisher: those that are neither acknowledged
	// nor overdue, and do not wait for a silent peer. At zero the publisher may go on, so one
	// silent member does not stop it. While relays are still being added, prompt is one more.
	prompt   int
	released bool // it no longer holds back the publisher
	bulk     bool // sent in chunks: it counts as late after its release
	large    bool // as its broadcast
	holds    int  // relays that are not acknowledged, and so need the content
}

// begin returns the tally for the receipt of a broadcast of this node. Its open and prompt counts
// start at 1, so that they cannot reach 0 before all relays are queued.
func (rc *receipts) begin(now member.Time, b *broadcast) *tally {
	t := rc.newTally()
	t.epoch, t.seq, t.bytes, t.published, t.bulk = rc.cfg.Epoch, b.seq, b.size, now, b.chunked
	t.reached, t.open, t.prompt = 1, 1, 1
	t.live = rc.others() + 1
	t.awaited, t.roll = t.live-1, rc.rollCall()
	if rc.cfg.Laggards != nil && !b.isShared() { // to go around them, the origin would send each chunk several times
		t.laggards = rc.cfg.Laggards()
	}
	for _, id := range t.laggards {
		if rc.livePeer(id) != nil {
			t.awaited--
			t.roll.sum -= wire.Mark(id)
		}
	}
	if t.bulk {
		rc.spreading = append(rc.spreading, t)
		rc.own.spreading += t.bytes
		t.ackedBefore = rc.allowance.Acked()
		if len(rc.spreading) == 1 && !rc.cfg.Batched {
			rc.look.Start(now, 2*queueLook)
		}
	}
	t.large = b.large
	if !t.large {
		rc.ownSmall.count++
		rc.ownSmall.bytes += b.size
	}
	rc.own.count++
	rc.own.bytes += b.size
	return t
}

// isLaggard reports whether a receipt does without a member.
func (t *tally) isLaggard(id member.NodeID) bool {
	_, found := slices.BinarySearchFunc(t.laggards, id, member.NodeID.Compare)
	return found
}

// confirmed reports whether all members but the laggards were counted. Their number alone may deceive: a
// delegate may count a member that the origin does not know, and miss another.
func (t *tally) confirmed() bool {
	return t.awaited <= 0 && (!t.roll.summed || t.sum == t.roll.sum)
}

// Awaited returns the members for whose acks the receipt of a broadcast of this node still waits. It returns false unless all
// others but the laggards are known to be counted: a delegate has yet to report, a member was given up, the receipt has ended,
// or the broadcast has several chunks.
func (m *Machine) Awaited(seq uint64) (ids []member.NodeID, known bool) {
	ids, t := m.awaited(seq)
	return ids, t != nil
}

// Retrying is Awaited for a broadcast in datagrams, which those members will soon get again. A chunk whose ack was lost is repeated much later.
func (m *Machine) Retrying(seq uint64) (ids []member.NodeID, known bool) {
	ids, t := m.awaited(seq)
	return ids, t != nil && !t.bulk
}

func (m *Machine) awaited(seq uint64) (ids []member.NodeID, t *tally) {
	var sum uint32
	m.links.eachOpen(func(l *link, p *piece) {
		ours := p.Item.tally != nil && p.Item.tally.seq == seq && p.Item.tally.epoch == m.cfg.Epoch
		if ours && p.State() != reliable.Entrusted && !p.Item.tally.isLaggard(l.peer.ID) {
			t, ids, sum = p.Item.tally, append(ids, l.peer.ID), sum+wire.Mark(l.peer.ID)
		}
	})
	known := t != nil && wire.Chunks(t.bytes) == 1 && t.awaited == len(ids) && t.roll.summed && t.sum+sum == t.roll.sum
	if !known {
		return nil, nil
	}
	return ids, t
}

// beginReport returns the tally for the report that a relay asks for. Its open count starts at 1,
// so that it cannot reach 0 before all relays are queued.
func (rc *receipts) beginReport(relay arrival) *tally {
	t := rc.newTally()
	t.parent, t.open = relay, 1
	return t
}

// attach lets a piece that was just queued carry a broadcast, and count for a tally if there is
// one. If the peer is silent or slow, the publisher does not wait for it.
func (rc *receipts) attach(p *piece, b *broadcast, t *tally, silent bool) {
	b.ref()
	p.Item.broadcast, p.Item.tally = b, t
	if t == nil {
		return
	}
	t.open++
	t.holds++
	if p.Item.lapsed = silent; !silent {
		t.prompt++
	}
}

func (rc *receipts) newTally() *tally {
	if n := len(rc.spare); n > 0 {
		t := rc.spare[n-1]
		rc.spare = rc.spare[:n-1]
		*t = tally{}
		return t
	}
	return new(tally)
}

// recycle keeps a tally that is no longer used.
func (rc *receipts) recycle(t *tally) {
	if len(rc.spare) < talliesKeep {
		rc.spare = append(rc.spare, t)
	}
}

// talliesKeep bounds the tallies that are kept for reuse. It is the number of messages in a
// batch.
const talliesKeep = 256

// count adds members that were reached, and the sum of their marks.
func (rc *receipts) count(t *tally, reached int, sum uint32) {
	if t == nil || reached == 0 {
		return
	}
	t.reached += reached
	t.awaited -= reached
	t.sum += sum
	rc.touch(t)
}

// countPeer adds a member that has acknowledged a relay of this node.
func (rc *receipts) countPeer(t *tally, id member.NodeID) {
	if t != nil && t.isLaggard(id) {
		t.reached++
		rc.touch(t)
		return
	}
	rc.count(t, 1, wire.Mark(id))
}

// touch notes that a receipt has changed, so that the next flush reports it.
func (rc *receipts) touch(t *tally) {
	if spread := t.done || 2*t.reached > t.live; t.bulk && spread {
		rc.onSpread(t)
	}
	if t.seq != 0 && !t.changed {
		t.changed = true
		rc.changed = append(rc.changed, t)
		rc.links.flushSoon()
	}
}

// closePiece takes note that a relay of a tally was closed. After the last one the tally is
// complete.
func (rc *receipts) closePiece(now member.Time, t *tally) {
	if t == nil {
		return
	}
	t.open--
	if t.open > 0 {
		return
	}
	t.done = true
	if t.seq == 0 {
		rc.links.report(t.parent, t.reached, t.sum)
		rc.recycle(t)
		return
	}
	rc.free(t)
	switch {
	case t.epoch != rc.cfg.Epoch:
	case t.reached >= t.live:
		rc.window.owed.Remove(t.seq)
	case t.acked == 0 && !rc.cfg.Batched:
		rc.rollback.Doubt(t.seq)
	}
	if 2*t.reached > t.live {
		rc.cfg.Congestion.Budget.Carried(t.bytes)
	}
	if t.reached >= t.live {
		rc.stats.Latency.Add(now.Sub(t.published), 1)
	}
	rc.touch(t)
}

// unblock takes note that one more relay no longer holds back the publisher.
func (rc *receipts) unblock(t *tally) {
	if t.prompt--; t.prompt == 0 && t.seq != 0 {
		rc.free(t)
	}
}

// free releases a message of this node, so that it no longer counts in the limits of messages
// under way. A large one that some members have not acknowledged counts as late from then on.
func (rc *receipts) free(t *tally) {
	rc.freed++ // also if the message was released before, and its spans were given to others since
	if t.released {
		return
	}
	t.released = true
	rc.own.count--
	rc.own.bytes -= t.bytes
	if !t.large {
		rc.ownSmall.count--
		rc.ownSmall.bytes -= t.bytes
	}
	if t.bulk && t.holds > 0 {
		rc.own.late += t.bytes
		rc.lagging = append(rc.lagging, t)
	}
}

// releaseContent takes note that a piece no longer needs the content of its broadcast, since it was
// acknowledged or closed.
func (rc *receipts) releaseContent(p *piece) {
	if p.Item.broadcast == nil {
		return
	}
	rc.window.unref(p.Item.broadcast)
	p.Item.broadcast = nil
	t := p.Item.tally
	if t == nil {
		return
	}
	if t.holds--; t.holds == 0 && t.bulk && t.released {
		rc.caughtUp(t)
	}
}

// caughtUp takes note that no relay needs a large message any more, so that it is no longer
// late.
func (rc *receipts) caughtUp(t *tally) {
	if i := slices.Index(rc.lagging, t); i >= 0 {
		rc.lagging = slices.Delete(rc.lagging, i, i+1)
		rc.freed++
		rc.own.late -= t.bytes
	}
}

// show reports the receipts that have changed to the application.
func (rc *receipts) show() {
	for i, t := range rc.changed {
		t.changed = false
		most := t.live
		if !t.confirmed() {
			most--
		}
		rc.cfg.Out.Report(effect.Event{
			Kind: effect.ReceiptUpdated, Epoch: t.epoch, Seq: t.seq, Count: min(t.reached, most), Total: t.live, Done: t.done,
			Confirmed: t.confirmed(),
		})
		if t.done {
			rc.recycle(t)
		}
		rc.changed[i] = nil
	}
	rc.changed = rc.changed[:0]
}

// close closes a piece of a lane. The caller has to trim the lane.
func (rc *receipts) close(now member.Time, lane *lane, p *piece) {
	t := p.Item.tally
	rc.releasePublisher(p)
	rc.releaseContent(p)
	lane.Close(p)
	rc.closePiece(now, t)
}

// releasePublisher takes note that a piece no longer holds back the publisher, since it was
// acknowledged or is overdue.
func (rc *receipts) releasePublisher(p *piece) {
	if p.Item.tally != nil && !p.Item.lapsed {
		p.Item.lapsed = true
		rc.unblock(p.Item.tally)
	}
}

// releaseQueued takes note that what is queued on a lane no longer holds back the publisher, since the
// peer is silent.
func (rc *receipts) releaseQueued(lane *lane) {
	for _, p := range lane.Unsent() {
		rc.releasePublisher(p)
	}
}

// admits reports whether this node may send one more message. Topics and filters are not counted, so
// that two of the largest messages always fit. Large messages that are kept for late members may
// take as many bytes as those in flight.
func (rc *receipts) admits(size int) bool {
	o, limits := &rc.own, &rc.cfg.Limits
	return o.count < limits.InFlight && !rc.overloaded() && (o.count == 0 || o.bytes+size <= limits.InFlightBytes+contentOverhead)
}

// overloaded reports whether too many bytes are kept for late members.
func (rc *receipts) overloaded() bool { return rc.own.late > rc.cfg.Limits.InFlightBytes }

// busy returns the error for a message that was not admitted.
func (rc *receipts) busy(size int) error {
	o, limits := &rc.own, &rc.cfg.Limits
	if rc.overloaded() {
		return fmt.Errorf("%d bytes: members that do not answer have yet to get %d bytes, limit %d: %w",
			size, o.late, limits.InFlightBytes, ErrBackpressure)
	}
	return fmt.Errorf("%d bytes: %d messages with %d bytes have not reached all members yet, limits %d and %d: %w",
		size, o.count, o.bytes, limits.InFlight, limits.InFlightBytes, ErrBackpressure)
}
