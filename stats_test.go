package hearsay

import (
	"testing"
	"time"
)

func TestHistogramHoldsEveryObservation(t *testing.T) {
	var h Histogram
	h.observe(50 * time.Microsecond)
	h.observe(100 * time.Microsecond)
	h.observe(time.Second)
	h.observe(time.Minute)
	if h.Counts[0] != 2 || h.Counts[12] != 1 || h.Counts[len(ProbeRTTBounds)] != 1 || h.Count != 4 {
		t.Errorf("counts %v", h.Counts)
	}
	if h.Sum != 61*time.Second+150*time.Microsecond {
		t.Errorf("sum %v", h.Sum)
	}
}
