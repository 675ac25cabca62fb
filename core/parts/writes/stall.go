package writes

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// stall finds out that a backlog waits for something other than bandwidth. The members pass the chunks of a large batch on to
// each other, so one slow member can hold it up for all. Probes tell that from a full link, since they then pass no queue.
type stall struct {
	progress member.Time // when the backlog began, or a batch last arrived at some member
	probe    uint64      // number of the broadcast that is the last probe; 0 once it is answered
	sent     member.Time // of that
	prompt   int         // probes in a row that were
}

const (
	// stallMax is how long a backlog waits if nothing arrives, whatever the cause. Broadcasts have given up by then.
	stallMax = 2 * writesWindow
	// stallProbes prompt ones prove a stall. A link may be idle for a moment while TCP repairs a loss.
	stallProbes = 3
	stallPause  = 200 * time.Millisecond
)

// probeDue returns when to send the next probe.
func (s *stall) probeDue(w *window) member.Time {
	if s.probe != 0 {
		return max(w.overdueAt(), s.sent.Add(reviewEvery+w.target()))
	}
	return max(w.overdueAt(), s.sent.Add(stallPause))
}

func (s *stall) onReceipt(now member.Time, e *effect.Event, trip *minTrip) {
	if e.Seq != s.probe || e.Count < 2 {
		return
	}
	s.probe = 0
	s.prompt++
	if !trip.isPrompt(now.Sub(s.sent)) {
		s.prompt = 0
	}
}

func (s *stall) isProven(now member.Time) bool {
	return s.prompt >= stallProbes || now.Sub(s.progress) >= stallMax
}
