package request

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
)

const (
	// paceWindow is about how many runs make up the averages. A prediction multiplies them by the length of a queue,
	// so with a window of 8 it would be wrong by a quarter for a handler whose times vary.
	paceWindow = 64
	// outlierFactor bounds one run, as a multiple of the usual time, so that a stall does not count for long after it
	// has ended. A handler that has really become a hundred times as slow raises the bound within ten runs.
	outlierFactor = 16
	// paceMemory is after how long without a run the averages no longer say anything.
	paceMemory = 10 * time.Second
)

// pace estimates how long the runs of a handler take, by their mean and their mean deviation, as TCP estimates round trips.
// The first run is often slow, since it opens connections or fills caches, so the estimates are 0 until a second one has ended.
type pace struct {
	mean, deviation time.Duration
	runs            int // at most paceWindow
	lastEnd         core.Time
}

// note takes a run that has just ended.
func (p *pace) note(now core.Time, took time.Duration) {
	p.lastEnd = now
	p.runs = min(p.runs+1, paceWindow)
	switch p.runs {
	case 1:
		p.mean = took
	case 2:
		p.mean = min(p.mean, took)
	default:
		off := min(took, outlierFactor*(p.mean+p.deviation)+time.Millisecond) - p.mean
		p.mean += off / time.Duration(p.runs)
		p.deviation += (off.Abs() - p.deviation) / time.Duration(p.runs)
	}
}

// usual returns the mean time of a run.
func (p *pace) usual() time.Duration {
	if p.runs < 2 {
		return 0
	}
	return p.mean
}

// turn returns a cautious estimate for each one of many runs.
func (p *pace) turn() time.Duration { return p.usual() + p.deviation/2 }

// long returns a time that few single runs exceed.
func (p *pace) long() time.Duration { return p.usual() + 2*p.deviation }
