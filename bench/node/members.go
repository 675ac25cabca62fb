package node

import (
	"context"
	"sync/atomic"
	"time"
)

// Members counts the live members from a node's events. Polling the node would add to the CPU time of the join.
type Members struct {
	live    atomic.Int64
	changed chan struct{}
}

// NewMembers returns a count of 0.
func NewMembers() *Members { return &Members{changed: make(chan struct{}, 1)} }

// Live returns the count.
func (m *Members) Live() int { return int(m.live.Load()) }

// Add changes the count.
func (m *Members) Add(delta int) {
	m.live.Add(int64(delta))
	select {
	case m.changed <- struct{}{}:
	default: // a wake-up is pending already
	}
}

// Await waits until the count has reached a number. Only one goroutine may call it.
func (m *Members) Await(ctx context.Context, count int) error {
	for m.Live() < count {
		select {
		case <-m.changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// Retry calls join until it succeeds. A shorter pause would add to the load that made it fail.
func Retry(join func() error) {
	for join() != nil {
		time.Sleep(time.Second)
	}
}
