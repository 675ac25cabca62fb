package writes

import (
	"slices"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/core/facts"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// shared is the way of this node's KV writes into the network. They wait in the backlog until the window admits them.
type shared struct {
	backlog backlog
	window  window
	batch   batch        // has content only while it is being published
	blocked bool         // the window had no room, and no receipt has come since
	late    bool         // the broadcast machine had none
	foreign effect.Timer // runs while the batches of other writers may cause a queue
	busy    effect.Timer // runs for drainEvery after a batch of any writer that may cause one

	// review runs from when the window is first full until the backlog is empty. reviewed is the last write that there was
	// at its last start.
	review   effect.Timer
	reviewed uint64
	stall    stall
	bypass   bypass
}

const (
	reviewEvery = time.Second
	// lateGrace is for how long a late batch stays in the window after its first ack, for the copies to the other members.
	lateGrace = time.Second
	// obsoleteMin is the least backlog for which it pays to skip replaced values.
	obsoleteMin = 64 << 10
)

// AddShared adds a write of a shared fact to the backlog. The next Publish sends what is due, so writes that are made
// together arrive together. It always reports true, as [facts.Config.Broadcast].
func (w *Broadcaster) AddShared(now member.Time, e *facts.Entry) bool {
	if len(w.shared.backlog.entries) == 0 && w.allArrived() {
		clear(w.shared.window.flights)
		w.shared.window.flights = w.shared.window.flights[:0]
	}
	w.shared.backlog.add(e)
	if w.Backlogged() {
		w.shared.bypass.onWrite(now, e)
	}
	w.node.OnWrite(now, e.Dot().Seq, sizeOf(e))
	return true
}

// allArrived reports whether all members have all writes that were sent. Flights then wait only for receipts that were lost.
func (w *Broadcaster) allArrived() bool { return !w.node.UnderWay() && len(w.node.Laggards()) == 0 }

// Hurry opens the window for good, since this node is about to leave. What it has not sent by then is lost.
func (w *Broadcaster) Hurry() {
	w.shared.window.open = true
	w.shared.blocked = false
}

// Backlogged reports whether writes of shared facts wait for room in the window.
func (w *Broadcaster) Backlogged() bool { return !w.shared.review.Stopped() }

// Withheld implements [facts.Config.Withheld].
func (w *Broadcaster) Withheld() (first uint64, any bool) {
	switch s := &w.shared; {
	case !w.Backlogged() || s.window.open:
		return 0, false
	case len(s.window.flights) > 0:
		return s.window.flights[0].first, true
	default:
		return s.backlog.entries[0].Dot().Seq, true
	}
}

// onReceipt takes the receipt of any broadcast of this node.
func (s *shared) onReceipt(now member.Time, e *effect.Event) {
	if s.window.onReceipt(now, e) {
		s.stall.progress = now
		s.stall.prompt = 0
	}
	if took, unexplained := s.window.headroom.onReceipt(now, e); unexplained && !s.foreign.Running(now) {
		s.window.trip.onLateTrain(now, took)
	}
	s.stall.onReceipt(now, e, &s.window.trip)
	s.blocked = false
}

// onAck takes a member's ack for any broadcast of this node. A batch that comes late is taken, but counts in no receipt.
// So its ack has to end the flight.
func (s *shared) onAck(now member.Time, broadcast uint64, fresh bool) {
	f := s.window.find(broadcast)
	if f == nil || f.bytes == 0 || f.bytes > wire.ChunkSize {
		return
	}
	s.stall.progress = now
	if !fresh && !f.arrived && now.Sub(f.sent) >= writesWindow {
		f.end.Hasten(now.Add(lateGrace))
	}
}

// onBatch notes a batch of any writer.
func (s *shared) onBatch(now member.Time, bytes int, isOwn bool) {
	if bytes < windowMin/2 {
		return
	}
	s.busy.Start(now, drainEvery)
	if !isOwn {
		s.foreign.Start(now, reviewEvery)
	}
}

// updateTrip follows the measured round trips. A delay that has come while the writers rested is probably that of the route.
// A burst does not rely on that, and tests the link.
func (w *Broadcaster) updateTrip(now member.Time) {
	s := &w.shared
	s.window.trip.onSample(w.control.Overall().Mean)
	switch {
	case s.backlog.bytes > burstMax, s.window.load() > 4*burstMax, !w.control.HasDelay():
		s.window.trip.retract()
	case !s.busy.Running(now) && s.window.load() < windowMin/2:
		s.window.trip.assume(w.control.SteadyDelay(now))
	}
}

// publishShared publishes the batches that are due and have room.
func (w *Broadcaster) publishShared(now member.Time) {
	s := &w.shared
	w.updateTrip(now)
	s.window.checkHeadroom(now, w.control)
	if now >= s.window.deadline() {
		s.window.tick(now)
		s.blocked = false
	}
	if w.swim.Len() == 1 && s.backlog.bytes >= batchMax { // it would be copied for nobody
		w.handOver(now)
	}
	for due := now >= w.batchDue(); due; due = len(s.backlog.entries) > 0 && !s.blocked && !s.late {
		w.publishBatch(now)
	}
	switch {
	case len(s.backlog.entries) == 0:
		s.review.Stop()
		s.bypass = bypass{}
		s.window.headroom.tested = false
	case !w.Backlogged() && (s.blocked || s.late):
		s.stall, s.reviewed = stall{progress: now}, 0
		s.bypass = bypass{began: now, lastWrite: now, inBurst: true}
		s.review.Start(now, reviewEvery)
	}
	for more := true; more && w.Backlogged(); {
		more = w.tendBacklog(now)
	}
}

// tendBacklog does the first thing that is due for a backlog, and reports whether there was one.
func (w *Broadcaster) tendBacklog(now member.Time) bool {
	switch s := &w.shared; {
	case s.stall.isProven(now):
		s.window.flights = nil
		w.handOver(now)
	case s.review.Due(now):
		w.reviewBacklog(now)
	case now >= s.stall.probeDue(&s.window):
		s.stall.sent = now
		s.stall.probe = w.publishProbe(now, 0)
	case now >= s.window.headroom.probeDue():
		s.window.headroom.onSent(now, w.publishProbe(now, 0))
	case s.bypass.isDue():
		w.publishAhead(now)
	default:
		return false
	}
	return true
}

// publishProbe publishes a batch without writes, and returns its number; 0 if there is no room.
func (w *Broadcaster) publishProbe(now member.Time, padding int) uint64 {
	content := w.shared.batch.begun(padding)
	if padding > 0 {
		content = wire.Append(content, &wire.Padding{Filler: make([]byte, padding)})
	}
	number, _, _ := w.broadcasts.PublishContent(now, content, padding) // the next probe will do
	return number
}

// publishTrain tests the link if that is due, and a burst does not fit into the window; see type headroom.
func (w *Broadcaster) publishTrain(now member.Time) {
	backlog, window := &w.shared.backlog, &w.shared.window
	isBurst := backlog.bytes > trainWorth(window.trip.value) && len(backlog.entries)+len(window.flights) > 1
	if !isBurst || window.load()+backlog.bytes <= window.size(now) {
		return
	}
	if !window.headroom.wantsTrain(now, window.trip.value) {
		return
	}
	atRest := !window.valid.Running(now) && !w.shared.foreign.Running(now)
	window.headroom.beginTrain(now, window.trip.value, w.control.Overall(), atRest)
	var last uint64
	for range trainLength {
		last = w.publishProbe(now, trainPadding)
	}
	window.headroom.onSent(now, last)
}

// publishAhead publishes the writes that may overtake the backlog. Without room, they keep their turn.
func (w *Broadcaster) publishAhead(now member.Time) {
	tail := w.shared.bypass.take()
	if _, _, err := w.broadcasts.PublishContent(now, w.shared.encode(tail.entries, tail.bytes), tail.bytes); err == nil {
		w.node.OnOvertaken(tail.entries[0].Dot().Seq, tail.entries[len(tail.entries)-1].Dot().Seq)
	}
}

// encode returns the content of a broadcast with some writes.
func (s *shared) encode(entries []*facts.Entry, bytes int) []byte {
	content := s.batch.begun(bytes)
	for _, e := range entries {
		content = e.AppendWrite(content)
	}
	return content
}

// drains reports whether the backlog has to wait for a test of the round trip. A single small batch waits only until the
// window is empty. It then fits at any size, so the result could not make it quicker. A large one would spoil the tests of other writers.
func (s *shared) drains(now member.Time) bool {
	if s.window.isWide(now) || !s.window.trip.drain.Due(now) {
		return false
	}
	batch, _ := s.backlog.next(s.window.batchSize(now))
	return len(batch) < len(s.backlog.entries) || s.backlog.bytes > burstMax || len(s.window.flights) > 0
}

// nextBatch returns the writes of the next batch, and whether the window admits them. A probe has none.
func (w *Broadcaster) nextBatch(now member.Time) (entries []*facts.Entry, bytes int, admitted bool) {
	backlog, window := &w.shared.backlog, &w.shared.window
	switch {
	case w.Backlogged() && w.shared.drains(now):
		return nil, 0, len(window.flights) == 0
	case window.headroom.hold.Running(now) && !window.open:
		return nil, 0, false
	case window.takesWhole(now, backlog.bytes):
		return backlog.entries, backlog.bytes, true
	}
	entries, bytes = backlog.next(window.batchSize(now))
	return entries, bytes, window.admits(now, bytes)
}

// publishBatch publishes the next batch, or sets blocked or late.
func (w *Broadcaster) publishBatch(now member.Time) {
	s := &w.shared
	w.publishTrain(now)
	entries, bytes, admitted := w.nextBatch(now)
	s.blocked = !admitted
	if s.blocked {
		return
	}
	s.batch.content = s.encode(entries, bytes)
	isStreamed := len(s.batch.content) > w.broadcasts.DatagramRoom()
	number, ok := s.batch.publish(now, w.broadcasts, w.pause())
	s.batch.content, s.late = nil, !ok
	if !ok {
		return
	}
	sent := flight{broadcast: number, first: s.backlog.entries[0].Dot().Seq, bytes: bytes}
	if isStreamed {
		sent.streamed = slices.Clone(entries)
	}
	s.window.onSent(now, sent)
	s.onBatch(now, bytes, true)
	if bytes > 0 {
		w.node.OnPublished(now, number, entries[len(entries)-1].Dot().Seq)
		w.verifier.onSent(sentBatch{number, entries[0].Dot().Seq - 1, entries[len(entries)-1].Dot().Seq})
		s.backlog.remove(len(entries), bytes)
		s.bypass.sent += int64(bytes)
	}
}

// reviewBacklog looks at a backlog that has lasted since the last review. A large one slows down the application.
func (w *Broadcaster) reviewBacklog(now member.Time) {
	s := &w.shared
	entries := s.backlog.entries
	lasts := entries[0].Dot().Seq <= s.reviewed
	if w.allArrived() && s.window.dropBatches() {
		s.blocked, s.stall = false, stall{progress: now}
	}
	w.overtake(now)
	if !s.window.isWide(now) {
		s.bypass.review(now, s.backlog.bytes)
	}
	s.reviewed = entries[len(entries)-1].Dot().Seq
	s.review.Start(now, reviewEvery)
	if lasts && s.backlog.bytes > writesBytes {
		w.facts.SlowDown(now)
	}
	if lasts && s.backlog.bytes > obsoleteMin && s.backlog.isObsolete(w.facts) {
		w.handOver(now)
	}
}

// overtakeMax bounds the records that overtake a backlog at one review. More than that are an import themselves.
const overtakeMax = 16

// overtake broadcasts the newest ACL records since the last review ahead of their turn: a revocation must not wait for an import.
func (w *Broadcaster) overtake(now member.Time) {
	s, left := &w.shared, overtakeMax
	for _, e := range slices.Backward(s.backlog.entries) {
		if e.Dot().Seq <= s.reviewed || left == 0 {
			return
		}
		if strings.HasPrefix(e.Key(), facts.InternalPrefix) {
			left--
			_, _, _ = w.broadcasts.PublishContent(now, e.AppendWrite(s.batch.begun(0)), sizeOf(e)) // without room, it keeps its turn
		}
	}
}

// handOver leaves the backlog to anti-entropy, which finds paths that broadcasts lack, and skips replaced values.
func (w *Broadcaster) handOver(now member.Time) {
	s := &w.shared
	w.node.OnPublished(now, 0, s.backlog.entries[len(s.backlog.entries)-1].Dot().Seq)
	*s = shared{window: s.window, batch: s.batch, busy: s.busy}
}

// sharedDue returns when publishShared has something to do.
func (w *Broadcaster) sharedDue() member.Time {
	s := &w.shared
	if !w.Backlogged() {
		return w.batchDue()
	}
	if s.bypass.isDue() {
		return 0
	}
	return min(w.batchDue(), s.window.deadline(), s.review.Deadline(), s.stall.probeDue(&s.window), s.window.headroom.probeDue())
}

// batchDue returns when to publish the next batch: at once if it is full, or has had to wait for the window. The pace
// applies only while an earlier write is under way.
func (w *Broadcaster) batchDue() member.Time {
	switch s := &w.shared; {
	case len(s.backlog.entries) == 0 || s.blocked:
		return member.Never
	case s.late:
		return s.batch.paced
	case w.Backlogged() || s.backlog.bytes >= batchMax:
		return 0
	case w.node.UnderWay():
		return max(s.batch.paced, w.node.HeldUntil())
	}
	return w.node.HeldUntil()
}
