package driver

import (
	"runtime"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// handover lets subscribers read a broadcast before the loop acknowledges it. Go queues a goroutine behind the one
// that has woken it, so they would otherwise wait for the system call of the ack.
type handover struct {
	due       bool         // the present batch has brought a broadcast for them
	suspended effect.Timer // since the acks have had to wait for long
}

// After a slow handover the acks go first, for handoverShare times as long as it took. So a subscriber that
// computes on the only CPU holds them up for a hundredth of the time.
const handoverShare = 100

// take reports whether the subscribers go first in the present batch.
func (h *handover) take(now core.Time) bool {
	due := h.due
	h.due = false
	return due && !h.suspended.Running(now)
}

// ended notes for how long the acks have waited.
func (h *handover) ended(begun, now core.Time) {
	if took := now.Sub(begun); took > batchTime {
		h.suspended.Start(now, handoverShare*min(took, drainTime))
	}
}

// handOver runs the subscribers of what a batch has brought. It leaves that to flush if the process may be short of
// CPUs, or other members wait for a broadcast from this node.
func (l *Loop) handOver() {
	now := l.Now()
	if !l.handover.take(now) || !l.driver.arrivals.prompt.Load() || l.Machine.Relaying() {
		return
	}
	if l.armed == member.Never { // a tick follows, and would miss the answers that arrive meanwhile
		return
	}
	end := l.traceWork()
	l.PublishFacts() // a message may tell of a write that came before it
	l.publish(now)
	end()
	runtime.Gosched()
	l.handover.ended(now, l.Now())
}
