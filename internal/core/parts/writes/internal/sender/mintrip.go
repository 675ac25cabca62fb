package sender

import (
	"cmp"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// minTrip estimates the round trip without the queue that writes cause. The window grows with this estimate, so an estimate
// that included the queue would keep the queue full. As in BBR's ProbeRTT, a writer whose window has stopped growing
// pauses until its window is empty, and then sends empty batches as probes. This pause is called a drain. A delay that
// remains comes from the route or from other programs, and sending less would not shorten it.
//
// Shrinking the window to its minimum is not enough, because the samples could still include a queue.
//
// Invariants:
//   - The estimate falls with any shorter sample, but only a drain raises it permanently.
//   - Scheduled drains begin at the same moments on all writers.
type minTrip struct {
	value  time.Duration // 0: unknown
	tested time.Duration // the value before it was assumed; 0 if it was not
	drain  effect.Timer  // from when it is due, a backlog waits for the probes

	probes int           // of this drain that were late
	least  time.Duration // the shortest of those
}

const (
	// drainEvery is by the cluster's clock, so that all writers drain at once and none measures the queue of another.
	// Congestion control has a separate drain for messages, with its own interval.
	drainEvery = 4 * time.Second
	// The value rises after probesLate probes in a row that were late by more than probeSlack, while their delay did not fall.
	probesLate = 3
	probeSlack = 15 * time.Millisecond
)

// onSample takes a round trip that may include a queue.
func (m *minTrip) onSample(d time.Duration) {
	if m.value == 0 || d < m.value {
		m.value = d
	}
}

// assume raises the value without a test, until retract or the next test.
func (m *minTrip) assume(d time.Duration) {
	if d > m.value {
		m.tested, m.value = cmp.Or(m.tested, m.value), d
	}
}

// retract undoes assume.
func (m *minTrip) retract() {
	if m.tested != 0 {
		m.tested, m.value = 0, min(m.tested, m.value)
	}
}

// doubt schedules a drain. wall is in nanoseconds since 1970.
func (m *minTrip) doubt(now member.Time, wall int64) {
	m.drain.Hasten(now.Add(drainEvery - time.Duration(wall)%drainEvery))
}

// onLateTrain begins a drain at once, with the train as its first probe: either the link is slow, or the route has grown.
func (m *minTrip) onLateTrain(now member.Time, took time.Duration) {
	m.drain.Hasten(now)
	m.onProbe(took)
}

// cancelDrain ends a drain without a result.
func (m *minTrip) cancelDrain() { *m = minTrip{value: m.value, tested: m.tested} }

// promptMax returns the longest round trip of a probe that has passed no queue.
func (m *minTrip) promptMax() time.Duration { return m.value + m.value/4 + probeSlack }

// onProbe takes the time of a probe.
func (m *minTrip) onProbe(took time.Duration) {
	if m.probes == 0 || took < m.least*3/4 {
		m.probes, m.least = 0, took
	}
	m.probes++
	m.least = min(m.least, took)
	switch {
	case took <= m.promptMax():
		*m = minTrip{value: min(m.value, took)}
	case m.probes == probesLate:
		*m = minTrip{value: m.least}
	}
}
