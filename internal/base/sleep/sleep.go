// Package sleep has pauses that end with their context.
package sleep

import (
	"context"
	"time"
)

// For waits, and reports false if ctx has ended.
func For(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// Every calls f at each tick of a [time.Ticker], until ctx ends.
func Every(ctx context.Context, d time.Duration, f func()) {
	tick := time.Tick(d)
	for {
		select {
		case <-tick:
			f()
		case <-ctx.Done():
			return
		}
	}
}
