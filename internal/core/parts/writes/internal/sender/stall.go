package sender

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// stall detects that a backlog is waiting for something other than bandwidth. Members pass the chunks of a large batch on to
// each other, so one slow member can hold up the batch for all. Probes distinguish this case from a full link, because
// they pass no queue.
//
// Invariant: a stall is proven only by stallProbes prompt probes in a row during which no batch has arrived, or by
// stallMax without any progress.
type stall struct {
	progress member.Time // when the backlog began, or a batch last arrived at some member
	probe    uint64      // number of the broadcast that is the last probe; 0 once it is answered
	sent     member.Time // when the last probe was sent
	prompt   int         // the number of prompt probes in a row
}

const (
	// stallMax is how long a backlog waits if nothing arrives, whatever the cause. Broadcasts have given up by then.
	stallMax = 2 * Retention
	// stallProbes prompt ones prove a stall. A link may be idle for a moment while TCP repairs a loss.
	stallProbes = 3
	stallPause  = 200 * time.Millisecond
)

func newStall(now member.Time) stall { return stall{progress: now} }

// probeDue returns the earliest time for the next probe, given the target delivery time.
func (s *stall) probeDue(target time.Duration) member.Time {
	if s.probe != 0 {
		return s.sent.Add(reviewEvery + target)
	}
	return s.sent.Add(stallPause)
}

// onSent notes a probe.
func (s *stall) onSent(now member.Time, broadcast uint64) {
	s.sent = now
	s.probe = broadcast
}

// onAck notes that a member has acknowledged a small batch.
func (s *stall) onAck(now member.Time) { s.progress = now }

// onArrival notes a receipt which shows that a batch has arrived at some member.
func (s *stall) onArrival(now member.Time) {
	s.progress = now
	s.prompt = 0
}

// onReceipt takes the receipt of any broadcast. A probe is prompt if it has taken at most promptMax.
func (s *stall) onReceipt(now member.Time, e *effect.Event, promptMax time.Duration) {
	if e.Seq != s.probe || e.Count < 2 {
		return
	}
	s.probe = 0
	s.prompt++
	if now.Sub(s.sent) > promptMax {
		s.prompt = 0
	}
}

func (s *stall) isProven(now member.Time) bool {
	return s.prompt >= stallProbes || now.Sub(s.progress) >= stallMax
}
