package estimate

import (
	"testing"
	"time"
)

// The figures follow from RFC 6298 section 2, except for the first deviation.
func TestSamplesAreSmoothed(t *testing.T) {
	var e RoundTrip
	if e.Known() {
		t.Error("known without a sample")
	}
	for _, step := range []struct{ sample, mean, deviation time.Duration }{
		{80 * time.Millisecond, 80 * time.Millisecond, 20 * time.Millisecond},
		{80 * time.Millisecond, 80 * time.Millisecond, 15 * time.Millisecond},
		{160 * time.Millisecond, 90 * time.Millisecond, 31250 * time.Microsecond},
	} {
		e.Add(step.sample)
		if e.Mean != step.mean || e.Deviation != step.deviation {
			t.Errorf("after %v: %v ± %v, want %v ± %v", step.sample, e.Mean, e.Deviation, step.mean, step.deviation)
		}
	}
}

func TestAZeroSampleCounts(t *testing.T) {
	var e RoundTrip
	e.Add(0)
	if !e.Known() {
		t.Error("not known after a sample of a coarse clock")
	}
}

// Constant round-trip times give the timeout a margin of 25 %; varying ones give more.
func TestTheTimeoutFollowsRoundTrips(t *testing.T) {
	var r RoundTrip
	for range 50 {
		r.Add(100 * time.Millisecond)
	}
	if d := r.Timeout(); d < 120*time.Millisecond || d > 130*time.Millisecond {
		t.Errorf("%v after constant 100 ms", d)
	}
	for i := range 50 {
		r.Add(time.Duration(50+100*(i%2)) * time.Millisecond)
	}
	if d := r.Timeout(); d < 200*time.Millisecond || d > 400*time.Millisecond {
		t.Errorf("%v after 50 and 150 ms in turn", d)
	}
}
