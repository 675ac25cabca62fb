package sender

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// reviewEvery is how often the sender examines a backlog.
	reviewEvery = time.Second
	// obsoleteMin is the smallest backlog for which it pays to skip overwritten values.
	obsoleteMin = 64 << 10
)

// beginBacklog makes the sender backlogged.
func (s *Sender) beginBacklog(now member.Time) {
	s.review.Start(now, reviewEvery)
	s.reviewed = 0
	s.stall = newStall(now)
	s.bypass = newBypass(now)
}

// endBacklog notes that no writes are waiting.
func (s *Sender) endBacklog() {
	s.review.Stop()
	s.bypass = bypass{}
	s.window.route.headroom.onBacklogEnd()
}

// tendBacklog does the first job that is due for a backlog, and reports whether any job was due.
func (s *Sender) tendBacklog(now member.Time) bool {
	switch headroom := &s.window.route.headroom; {
	case s.stall.isProven(now):
		s.window.flights.dropAll()
		s.handOver(now)
	case s.review.Due(now):
		s.reviewBacklog(now)
	case now >= s.stallProbeDue():
		s.stall.onSent(now, s.cfg.Link.SendProbe(now, 0))
	case now >= headroom.probeDue():
		headroom.onSent(now, s.cfg.Link.SendProbe(now, 0))
	case s.bypass.isDue():
		s.publishAhead(now)
	default:
		return false
	}
	return true
}

// stallProbeDue returns when to probe for a stall. There are no such probes until a large batch is overdue.
func (s *Sender) stallProbeDue() member.Time {
	target := s.window.route.target()
	return max(s.window.flights.overdueAt(target), s.stall.probeDue(target))
}

// publishAhead sends the small writes that may skip the backlog. If the link has no room, they wait for their turn.
func (s *Sender) publishAhead(now member.Time) {
	tail := s.bypass.take()
	if s.cfg.Link.SendAhead(now, tail.entries, tail.bytes) != 0 {
		s.cfg.Node.OnOvertaken(tail.first(), tail.last())
	}
}

// reviewBacklog decides which writes may skip the backlog. If some write has been waiting since the previous review,
// it also applies backpressure for a large backlog, and hands an obsolete backlog over to anti-entropy.
func (s *Sender) reviewBacklog(now member.Time) {
	lasts := s.backlog.first() <= s.reviewed
	if s.allArrived() && s.window.flights.dropBatches() {
		s.blocked = false
		s.stall = newStall(now)
	}
	for record := range slices.Chunk(newestACLRecords(s.backlog.entries, s.reviewed), 1) {
		s.cfg.Link.SendAhead(now, record, SizeOf(record[0])) // without room, the record waits for its turn
	}
	if !s.window.isWide(now) {
		s.bypass.review(now, s.backlog.bytes)
	}
	s.reviewed = s.backlog.last()
	s.review.Start(now, reviewEvery)
	if !lasts {
		return
	}
	if s.HasLargeBacklog() {
		s.cfg.Store.SlowDown(now)
	}
	if s.backlog.bytes > obsoleteMin && s.backlog.isObsolete(s.cfg.Store) {
		s.handOver(now)
	}
}

// handOver leaves the backlog to anti-entropy, which finds paths that broadcasts lack, and skips overwritten values.
func (s *Sender) handOver(now member.Time) {
	s.cfg.Node.OnPublished(now, 0, s.backlog.last())
	s.window.route.forgetOtherWriters()
	*s = Sender{cfg: s.cfg, window: s.window, pacer: s.pacer}
}
