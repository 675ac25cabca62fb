package estimate

import (
	"testing"
	"time"
)

func TestABackoffDoublesUpToItsBound(t *testing.T) {
	for failures, want := range map[int]time.Duration{-1: 3, 0: 3, 1: 6, 2: 10, 1000: 10} {
		if got := (Backoff{First: 3, Max: 10}).After(failures); got != want {
			t.Errorf("after %d failures: %v, want %v", failures, got, want)
		}
	}
	if got := (Backoff{First: 30, Max: 10}).After(2); got != 30 {
		t.Errorf("a long first wait becomes %v", got)
	}
}
