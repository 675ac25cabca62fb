package sleep

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestForEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		if !For(t.Context(), time.Minute) {
			t.Error("uninterrupted wait reported an interruption")
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if For(ctx, time.Minute) {
			t.Error("interrupted wait reported that it passed")
		}
		if got, want := time.Since(start), 61*time.Second; got != want {
			t.Errorf("waited %v, want %v", got, want)
		}
	})
}

func TestEveryTicksUntilItsContextEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3500*time.Millisecond)
		defer cancel()
		ticks := 0
		Every(ctx, time.Second, func() { ticks++ })
		if ticks != 3 {
			t.Errorf("%d ticks in 3.5 s, want 3", ticks)
		}
	})
}
