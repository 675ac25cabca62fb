package launch

import (
	"context"
	"fmt"
	"time"
)

// Await calls check at once and then at an interval, until it returns nil. When the limit has passed or ctx has
// ended, it returns the last error. It checks once more after a pause of this process, however long that was.
func Await(ctx context.Context, limit, every time.Duration, check func() error) error {
	begun, ticks := time.Now(), time.Tick(every)
	for {
		isLast := time.Since(begun) >= limit
		err := check()
		if err == nil {
			return nil
		}
		if isLast {
			return fmt.Errorf("not within %v: %w", limit, err)
		}
		select {
		case <-ticks:
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", context.Cause(ctx), err)
		}
	}
}
