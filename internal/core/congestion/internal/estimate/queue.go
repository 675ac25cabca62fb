package estimate

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// Queue detects a standing queue: a delay that all packets of this node have. As in CoDel (RFC 8289), a queue stands
// if even the quickest responses are late. A longer route and cross traffic look the same, so a standing queue alone
// is no reason to throttle messages.
//
// One slow peer among several is never a standing queue, and a prompt response from any peer ends the run of late
// responses.
type Queue struct {
	period time.Duration
	prompt member.Time // when the last prompt response came

	// These describe the run of late responses since then.
	late  peerSet
	least time.Duration // their shortest round trip
	began member.Time   // when the request for the first of them was sent

	delayed  effect.Timer // a prompt response stops it, unless hold runs
	hold     effect.Timer
	since    member.Time // see Since
	recovery effect.Timer
}

// NewQueue returns an estimator that has seen no queue.
func NewQueue(now member.Time, period time.Duration) Queue { return Queue{period: period, prompt: now} }

// OnLate records a late response from one of some peers, and reports whether a queue stands.
func (q *Queue) OnLate(now member.Time, s Sample, peers int) (stands bool) {
	if !q.AnyLate() {
		q.least = s.Took
		q.began = now.Add(-s.Took)
	}
	q.late.add(s.Peer, peers)
	q.least = min(q.least, s.Took)
	// Jitter makes some responses late too, so there must have been time for a prompt response.
	return q.late.all && q.LateFor(now) >= max(Slack, min(2*q.least, q.period))
}

// OnPersistent records that a queue has stood for a probe period.
func (q *Queue) OnPersistent(now member.Time) {
	if !q.Delayed(now) {
		q.since = now
	}
	q.hold.Start(now, q.period)
	q.delayed.Start(now, UnansweredPeriods*q.period)
	q.recovery.Start(now, RecoveryPeriods*q.period)
}

// OnPrompt records a prompt response to a datagram.
func (q *Queue) OnPrompt(now member.Time) {
	q.prompt = now
	q.late = peerSet{}
	if !q.hold.Running(now) {
		q.delayed.Stop()
	}
}

// OnPromptStream records a prompt response on a stream. It restarts [Queue.LateFor], but the datagrams remain late.
func (q *Queue) OnPromptStream(now member.Time) { q.prompt = now }

// OnPause records that a delay begins with a pause of this node.
func (q *Queue) OnPause(now member.Time) { q.since = now }

// AnyLate reports whether the last response was late.
func (q *Queue) AnyLate() bool { return !q.late.first.IsZero() }

// AllLate reports whether two peers, or the only peer, have been late since the last prompt response.
func (q *Queue) AllLate() bool { return q.late.all }

// LateFor returns for how long all responses have been late. Idle time before the first of them does not count.
func (q *Queue) LateFor(now member.Time) time.Duration { return now.Sub(max(q.prompt, q.began)) }

// Least returns the shortest round trip in the latest run of late responses.
func (q *Queue) Least() time.Duration { return q.least }

// LastPrompt returns when the last prompt response came.
func (q *Queue) LastPrompt() member.Time { return q.prompt }

// Delayed reports whether a persistent queue still stands.
func (q *Queue) Delayed(now member.Time) bool { return q.delayed.Running(now) }

// WasDelayed reports whether a persistent queue has stood within [RecoveryPeriods].
func (q *Queue) WasDelayed(now member.Time) bool { return q.recovery.Running(now) }

// Since returns when the latest persistent queue or pause was detected.
func (q *Queue) Since() member.Time { return q.since }
