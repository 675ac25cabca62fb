package flow

import (
	"net/netip"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Sizes of batches, in bytes. A batch may exceed its size by one value.
const (
	// batchLeast is the least answer that counts as a batch. Smaller ones cost little if they are
	// sent twice, unless the network is congested. Then it is batchLeastDelayed, about a packet.
	batchLeast        = wire.FrameTarget / 2
	batchLeastDelayed = 1024
	batchMin          = wire.FrameTarget
	// BatchFirst is the size of the first batch. It holds the records of 3,000 members.
	BatchFirst = 8 * wire.FrameTarget
	// batchMax bounds the memory that one receiver takes. It allows 10 MB/s at a round trip of 200 ms.
	batchMax = 4 * BatchFirst
)

const (
	// A batch should fill the link for batchTime, or batchTrips round trips if that is longer. The link is idle
	// for one round trip after each batch, and a probe may wait behind a whole batch.
	batchTime  = 250 * time.Millisecond
	batchTrips = 5
	// remindEvery is the pause between reminders. It also keeps the stream from being closed as idle.
	remindEvery = time.Second
	// The announcement of a large first batch may wait behind other frames. It is repeated after remindFirst, before the
	// receiver asks a second peer.
	remindFirst = 100 * time.Millisecond
	// giveUpAfter ends a transfer that has made no progress for that long.
	giveUpAfter = time.Minute
	// keepFor is how long the speed of a link is remembered after a batch.
	keepFor = 10 * time.Second
)

// Sender lets each peer have one batch at a time. Not for concurrent use.
type Sender struct {
	Subject wire.FlowSubject
	Out     *effect.Out
	// Flows reports whether a peer is known to take part in flow control. If it is nil, none is.
	Flows func(member.NodeID) bool
	// Delayed reports whether the network is congested. If it is nil, it never is.
	Delayed func(member.Time) bool

	transfers []*transfer
	batches   uint64      // so far
	due       member.Time // no transfer is due before; valid while there is one
}

// transfer is the last batch for one peer.
type transfer struct {
	to      effect.Peer
	batch   uint64
	size    int
	left    uint64
	sent    member.Time
	moved   member.Time // when it was sent, or last made progress
	waiting bool        // the peer has not taken it yet
	due     member.Time // of the next reminder while waiting; otherwise of being forgotten

	room int           // size of the next batch
	trip time.Duration // the shortest round trip; 0: unknown
}

// Controls reports whether a peer gets large answers in batches. One whose record has not arrived does not.
func (s *Sender) Controls(id member.NodeID) bool { return s.Flows != nil && s.Flows(id) }

func (s *Sender) find(id member.NodeID) *transfer {
	for _, t := range s.transfers {
		if t.to.ID == id {
			return t
		}
	}
	return nil
}

// Room returns how many bytes a peer may be sent now; 0 while a batch is on its way.
func (s *Sender) Room(id member.NodeID) int {
	switch t := s.find(id); {
	case t == nil:
		return BatchFirst
	case t.waiting:
		return 0
	default:
		return t.room
	}
}

// Active reports whether a peer has a transfer that is not over or was so only a moment ago.
func (s *Sender) Active(id member.NodeID) bool { return s.find(id) != nil }

// Answered must follow each answer, also an empty one. The answer has size bytes in Out.Sends[first:].
// left says how much had no room; see [wire.Flow].
func (s *Sender) Answered(now member.Time, to effect.Peer, first, size int, left uint64) {
	t := s.find(to.ID)
	switch {
	case t != nil && t.waiting:
		if t.left == 0 && left > 0 { // the peer must not take the batch for the last one
			t.left = left
			s.tell(t, wire.FlowSent, effect.Stream)
		}
		return
	case size < s.least(now) && (t == nil || t.left == 0), !s.Controls(to.ID):
		return
	case t == nil:
		t = &transfer{room: BatchFirst}
		s.transfers = append(s.transfers, t)
	}
	s.batches++
	t.to, t.batch, t.size, t.left, t.sent, t.waiting = to, s.batches, size, left, now, true
	t.moved = now
	if t.trip == 0 && size >= BatchFirst/4 {
		s.setDue(t, now.Add(remindFirst))
	} else {
		s.setDue(t, now.Add(remindEvery))
	}

	s.tell(t, wire.FlowComing, effect.Stream)
	sends := s.Out.Sends[first:] // it goes before the batch
	coming := sends[len(sends)-1]
	copy(sends[1:], sends)
	sends[0] = coming
	s.tell(t, wire.FlowSent, effect.Stream)
}

// least returns the size from which an answer counts as a batch.
func (s *Sender) least(now member.Time) int {
	if s.Delayed != nil && s.Delayed(now) {
		return batchLeastDelayed
	}
	return batchLeast
}

// Hold tells a peer that more is coming, so that it asks nobody for some seconds.
func (s *Sender) Hold(to effect.Peer) { s.announce(to, wire.FlowHold) }

// Release ends a hold, unless a transfer is under way, whose end will.
func (s *Sender) Release(to effect.Peer) {
	if s.Room(to.ID) > 0 {
		s.announce(to, wire.FlowSent)
	}
}

// announce tells of an empty batch, for which no answer is awaited.
func (s *Sender) announce(to effect.Peer, stage wire.FlowStage) {
	if !s.Controls(to.ID) {
		return
	}
	s.batches++
	if !s.Out.Reopen(to.ID, to.Addr, effect.Stream) {
		s.Out.Open(to.ID, to.Addr, effect.Stream)
	}
	s.Out.Add(&wire.Flow{Subject: s.Subject, Stage: stage, Batch: s.batches})
}

func (s *Sender) tell(t *transfer, stage wire.FlowStage, lane effect.Lane) {
	s.Out.Open(t.to.ID, t.to.Addr, lane)
	s.Out.Add(&wire.Flow{Subject: s.Subject, Stage: stage, Batch: t.batch, Left: t.left})
}

func (s *Sender) setDue(t *transfer, due member.Time) {
	t.due = due
	if len(s.transfers) == 1 || due < s.due {
		s.due = due
	}
}

// Receive handles the answers of a receiver, and reports whether it may now be sent the next batch.
func (s *Sender) Receive(now member.Time, from member.NodeID, m *wire.Flow) (taken bool) {
	t := s.find(from)
	if t == nil || !t.waiting || t.batch != m.Batch {
		return false
	}
	elapsed := max(now.Sub(t.sent), time.Microsecond)
	if m.Stage == wire.FlowHeard && (t.trip == 0 || elapsed < t.trip) {
		t.trip = elapsed
	}
	if m.Stage == wire.FlowHeard {
		return false
	}
	t.waiting = false
	t.resize(elapsed)
	s.setDue(t, now.Add(keepFor))
	return true
}

// resize sets the size of the next batch from the time that the last one took.
func (t *transfer) resize(elapsed time.Duration) {
	isFull := t.size >= t.room || (t.left > 0 && 3*t.size >= 2*t.room) // large values seldom fill it exactly
	if !isFull {                                                       // its time says more about the round trip than about the speed
		return
	}
	fits := int64(t.size) * int64(max(batchTime, batchTrips*t.trip)) / int64(max(elapsed-t.trip, time.Microsecond))
	t.room = int(max(min(fits, 2*int64(t.room), batchMax), batchMin))
}

// reminderPause returns the time until the next reminder. It doubles for a small answer, which waits in the queue of a congested network.
func (t *transfer) reminderPause(now member.Time) time.Duration {
	if t.size < batchLeast && t.left == 0 {
		return max(remindEvery, now.Sub(t.sent))
	}
	return remindEvery
}

// OnProgress notes that the stream to a peer is slow, but works.
func (s *Sender) OnProgress(now member.Time, id member.NodeID) {
	if t := s.find(id); t != nil {
		t.moved = now
	}
}

// Unreachable ends the transfers to an address to which no stream can be opened.
func (s *Sender) Unreachable(addr netip.AddrPort) {
	s.transfers = slices.DeleteFunc(s.transfers, func(t *transfer) bool { return t.to.Addr == addr })
}

// Deadline returns when Tick has something to do.
func (s *Sender) Deadline() member.Time {
	if len(s.transfers) == 0 {
		return member.Never
	}
	return s.due
}

// Tick sends reminders, and forgets old transfers.
func (s *Sender) Tick(now member.Time) {
	if now < s.Deadline() {
		return
	}
	s.transfers = slices.DeleteFunc(s.transfers, func(t *transfer) bool {
		return now >= t.due && (!t.waiting || now.Sub(t.moved) >= giveUpAfter)
	})
	if len(s.transfers) == 0 {
		s.transfers = nil
	}
	s.due = member.Never
	for _, t := range s.transfers {
		if now >= t.due {
			t.due = now.Add(t.reminderPause(now))
			s.tell(t, wire.FlowComing, effect.Datagram)
			s.tell(t, wire.FlowSent, effect.Stream)
		}
		s.due = min(s.due, t.due)
	}
}
