package backoff

import (
	"slices"
	"testing"
	"time"
)

func TestDelayDoublesToItsMaximumAndStartsOver(t *testing.T) {
	d := Delay{Min: time.Second, Max: 5 * time.Second}
	var got []time.Duration
	for range 5 {
		got = append(got, d.Next()/time.Second)
	}
	d.Reset()
	got = append(got, d.Next()/time.Second)
	if want := []time.Duration{1, 2, 4, 5, 5, 1}; !slices.Equal(got, want) {
		t.Errorf("delays in seconds = %d, want %d", got, want)
	}
}
