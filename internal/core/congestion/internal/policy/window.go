package policy

import (
	"math/bits"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion/internal/estimate"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// Window is the congestion window for messages. Callers have different full sizes, so it counts how often the full
// size is halved.
//
// The count stays between 0 and [HalvingsMax]. Many responses report the same queue, so Shrink acts at most once in
// shrinkEvery. A window that is not resized for [estimate.UnansweredPeriods] is full again.
type Window struct {
	period   time.Duration
	halvings int          // as of resized
	resized  member.Time  // when the window last shrank or grew
	cautious effect.Timer // after a surge, the smallest window applies whatever halvings says
}

const (
	// HalvingsMax leaves one small message of a window of 64 KiB.
	HalvingsMax = 9
	// From congestedHalvings on, the node is congested. Trim stops just before that.
	congestedHalvings = 4
	trimmedHalvings   = congestedHalvings - 1
	// A trimmed window still holds hundreds of tiny messages. It is therefore halved again when the round trip
	// reaches trimDelay, and with each doubling of that.
	trimDelay = 250 * time.Millisecond
	// The window is halved at most every shrinkEvery, and doubles every growEvery while responses are prompt.
	shrinkEvery = estimate.Slack / 2
	growEvery   = 500 * time.Millisecond
	// cautiousTrips is how many round trips a node that begins to send may need to sample its delivery rate.
	cautiousTrips = estimate.SamplesMin + 1
)

// NewWindow returns a full window.
func NewWindow(period time.Duration) Window { return Window{period: period} }

// Halvings returns how often the full size is halved.
func (w *Window) Halvings(now member.Time) int {
	if w.Cautious(now) {
		return HalvingsMax
	}
	if now.Sub(w.resized) >= estimate.UnansweredPeriods*w.period {
		return 0
	}
	return w.halvings
}

// HalvingsBehindCPU is Halvings for a node whose own CPU causes the queue.
func (w *Window) HalvingsBehindCPU(now member.Time, trip time.Duration) int {
	halvings := w.Halvings(now)
	if halvings < trimmedHalvings {
		return halvings
	}
	return max(halvings, trimmedHalvings+bits.Len64(uint64(trip/trimDelay)))
}

// Congested reports whether the window is at most a sixteenth of its full size.
func (w *Window) Congested(now member.Time) bool { return w.Halvings(now) >= congestedHalvings }

// Cautious reports whether a surge keeps the window at its smallest size.
func (w *Window) Cautious(now member.Time) bool { return w.cautious.Running(now) }

func (w *Window) resize(now member.Time, halvings int) {
	w.halvings = min(max(halvings, 0), HalvingsMax)
	w.resized = now
}

// Shrink halves the window.
func (w *Window) Shrink(now member.Time) {
	if now.Sub(w.resized) >= shrinkEvery {
		w.resize(now, w.Halvings(now)+1)
	}
}

// Cut shrinks the window to 1/32 or less.
func (w *Window) Cut(now member.Time) {
	w.Shrink(now)
	w.halvings = max(w.halvings, congestedHalvings+1)
}

// Trim shrinks the window, but leaves at least an eighth.
func (w *Window) Trim(now member.Time) {
	w.Shrink(now)
	w.halvings = min(w.halvings, trimmedHalvings)
}

// Collapse leaves the smallest window.
func (w *Window) Collapse(now member.Time) { w.resize(now, HalvingsMax) }

// Grow doubles the window as often as is due.
func (w *Window) Grow(now member.Time) {
	if steps := int(now.Sub(w.resized) / growEvery); w.halvings > 0 && steps > 0 {
		w.resize(now, w.Halvings(now)-steps)
	}
}

// PostponeGrowth discards the doublings that are due. The window can still shrink at once.
func (w *Window) PostponeGrowth(now member.Time) {
	if w.Halvings(now) > 0 {
		w.resized = max(w.resized, now.Add(-shrinkEvery))
	}
}

// OnSurge keeps the window at its smallest size for a few round trips.
func (w *Window) OnSurge(now member.Time, delay time.Duration) {
	w.cautious.Start(now, cautiousTrips*delay)
}

// OnPrompt ends the effect of a surge.
func (w *Window) OnPrompt() { w.cautious.Stop() }
