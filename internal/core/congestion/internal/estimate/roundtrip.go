package estimate

import "time"

// RoundTrip is a smoothed round trip and its mean deviation (RFC 6298 section 2, in integers). The
// zero value stands for a peer that was not measured yet.
type RoundTrip struct{ Mean, Deviation time.Duration }

// Known reports whether there was a sample.
func (e RoundTrip) Known() bool { return e.Mean > 0 }

// Add takes a measured round trip. The first deviation is half of the RFC's: most peers have
// given only one or two samples, and a needless repetition costs less than a long wait.
func (e *RoundTrip) Add(d time.Duration) {
	d = max(d, time.Microsecond) // a clock may be coarse, and zero stands for no sample
	if !e.Known() {
		e.Mean, e.Deviation = d, d/4
		return
	}
	e.Deviation += ((e.Mean - d).Abs() - e.Deviation) / 4
	e.Mean += (d - e.Mean) / 8
}

// Timeout returns how long to wait for an answer. A quarter of the mean is the least margin, since the deviation
// of a steady path goes to zero.
func (e RoundTrip) Timeout() time.Duration { return e.Mean + max(4*e.Deviation, e.Mean/4) }
