package member

import (
	"math/bits"
	"time"
)

// Durations counts durations in buckets, called classes here. Their upper bounds double from 125 µs
// to 65 s, and the last class counts all longer durations. This type is used for all durations
// except the round-trip times of probes, which have other bounds.
type Durations struct {
	Counts [DurationsClasses]uint64
	Sum    time.Duration
}

// The classes of a [Durations]: 125 µs to 65 s.
const (
	DurationsUnit    = 125 * time.Microsecond
	DurationsClasses = 21
)

// Bound returns the upper bound of a class. The last class has no upper bound.
func (h *Durations) Bound(class int) time.Duration { return DurationsUnit << class }

// Add counts a duration the given number of times.
func (h *Durations) Add(d time.Duration, times int) {
	class := bits.Len64(uint64(max(d-1, 0) / DurationsUnit))
	h.Counts[min(class, DurationsClasses-1)] += uint64(times)
	h.Sum += d * time.Duration(times)
}
