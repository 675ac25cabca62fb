package estimate

import "time"

// Backoff is a wait that doubles with each failure.
type Backoff struct {
	First time.Duration
	Max   time.Duration // bounds the doubling; it does not shorten the first wait
}

// After returns the wait after a number of failures. That may be negative, if the first few do not count.
func (b Backoff) After(failures int) time.Duration {
	wait := b.First
	for ; failures > 0 && 0 < wait && wait < b.Max; failures-- {
		wait = min(2*wait, b.Max)
	}
	return wait
}
