package hearsay

import (
	"context"
	"errors"
	"sync"
	"time"
)

// RequestStats counts the calls of [Node.Request] and [Node.RequestFunc] that have ended, by their results.
type RequestStats struct {
	Answered      uint64
	HandlerFailed uint64 // [ErrHandlerFailed]
	Busy          uint64 // [ErrHandlerBusy]
	NoHandler     uint64 // [ErrNoHandler]
	Gone          uint64 // [ErrGone] and [ErrUnknownMember]
	TimedOut      uint64
	Canceled      uint64
	Other         uint64 // all other errors
	// Latency is how long the answered requests took.
	Latency Durations
}

// requestCounter is safe for concurrent use.
type requestCounter struct {
	mu    sync.Mutex
	stats RequestStats
}

// count notes the result of a request that began at some time.
func (c *requestCounter) count(began time.Time, err error) {
	took := time.Since(began)
	c.mu.Lock()
	defer c.mu.Unlock()
	s := &c.stats
	switch {
	case err == nil:
		s.Answered++
		s.Latency.Add(took, 1)
	case errors.Is(err, ErrHandlerFailed):
		s.HandlerFailed++
	case errors.Is(err, ErrHandlerBusy):
		s.Busy++
	case errors.Is(err, ErrNoHandler):
		s.NoHandler++
	case errors.Is(err, ErrGone), errors.Is(err, ErrUnknownMember):
		s.Gone++
	case errors.Is(err, context.DeadlineExceeded):
		s.TimedOut++
	case errors.Is(err, context.Canceled):
		s.Canceled++
	default:
		s.Other++
	}
}

func (c *requestCounter) read() RequestStats {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stats
}
