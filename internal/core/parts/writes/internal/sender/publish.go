package sender

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/member"
)

// batchDue returns when to send the next batch. A batch that is full, or has had to wait for the window, is due at once.
// The pacer applies only while an earlier write is in flight, so it never delays a single client that waits for each write.
func (s *Sender) batchDue() member.Time {
	switch {
	case s.backlog.isEmpty() || s.blocked:
		return member.Never
	case s.refused:
		return s.pacer.Due()
	case s.Backlogged() || s.backlog.bytes >= BatchMax:
		return 0
	case s.cfg.Node.UnderWay():
		return max(s.pacer.Due(), s.cfg.Node.HeldUntil())
	}
	return s.cfg.Node.HeldUntil()
}

// publishBatch sends the next batch. If there is no room, it sets blocked or refused, and returns false.
func (s *Sender) publishBatch(now member.Time, net Network) bool {
	if s.window.wantsTrain(now, len(s.backlog.entries), s.backlog.bytes) {
		s.publishTrain(now, net)
	}
	entries, bytes, admitted := s.nextBatch(now)
	s.blocked = !admitted
	if s.blocked {
		return false
	}
	number, isStreamed := s.cfg.Link.SendBatch(now, entries, bytes)
	s.pacer.OnAttempt(now, net.Pause)
	s.refused = number == 0
	if s.refused {
		return false
	}
	sent := flight{broadcast: number, first: s.backlog.first(), bytes: bytes}
	if isStreamed {
		sent.streamed = slices.Clone(entries)
	}
	s.window.onSent(now, sent)
	if bytes > 0 {
		s.cfg.Node.OnPublished(now, number, entries[len(entries)-1].Dot().Seq)
		s.backlog.remove(len(entries), bytes)
		s.bypass.onSent(bytes)
	}
	return true
}

// publishTrain sends a packet train; see [headroom].
func (s *Sender) publishTrain(now member.Time, net Network) {
	var last uint64
	for range trainLength {
		last = s.cfg.Link.SendProbe(now, trainPadding)
	}
	s.window.route.onTrainSent(now, last, net, s.window.isMeasured(now))
}

// nextBatch returns the writes of the next batch, and whether the window admits them.
// During a drain the batch is empty, and serves as the probe that measures the round trip.
func (s *Sender) nextBatch(now member.Time) (entries []*facts.Entry, bytes int, admitted bool) {
	switch {
	case s.Backlogged() && s.drains(now):
		return nil, 0, len(s.window.flights) == 0
	case s.window.awaitsTrain(now):
		return nil, 0, false
	case s.window.takesWhole(now, s.backlog.bytes):
		return s.backlog.entries, s.backlog.bytes, true
	}
	entries, bytes = s.backlog.next(s.window.batchSize(now))
	return entries, bytes, s.window.admits(now, bytes)
}

// drains reports whether the backlog has to wait while the round trip is measured; see [minTrip].
//
// A single small batch waits only until the window is empty. It then fits into a window of any size, so the measurement
// could not speed it up. A large batch does wait, because it would spoil the measurements of other writers.
func (s *Sender) drains(now member.Time) bool {
	if !s.window.wantsDrain(now) {
		return false
	}
	batch, _ := s.backlog.next(s.window.batchSize(now))
	return len(batch) < len(s.backlog.entries) || s.backlog.bytes > burstMax || len(s.window.flights) > 0
}
