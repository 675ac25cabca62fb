// Package sleep has a pause that ends with its context.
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
