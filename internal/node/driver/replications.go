package driver

import (
	"context"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/frontend/kv"
	"github.com/hearsay-gossip/hearsay/view"
)

// Turn implements [kv.Replica].
func (r replica) Turn(ctx context.Context, f func(kv.Machine, func(core.Input))) error {
	return r.Do(ctx, func(l *Loop) { f(l.Machine, l.Step) })
}

// AwaitClosed implements [kv.Replica].
func (r replica) AwaitClosed(ctx context.Context, closed <-chan struct{}) error {
	select {
	case <-closed:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-r.done:
		return view.ErrClosed
	}
}

// pollEvery is how often [replica.Until] looks at its condition. Such a wait lasts for seconds, as a partition does.
const pollEvery = 50 * time.Millisecond

// Until implements [kv.Replica].
func (r replica) Until(ctx context.Context, holds func() bool) error {
	for !holds() {
		select {
		case <-time.After(pollEvery):
		case <-ctx.Done():
			return ctx.Err()
		case <-r.done:
			return view.ErrClosed
		}
	}
	return nil
}

// Current implements [kv.Replica].
func (r replica) Current() bool {
	s := r.Loading()
	return s.Err == nil && !s.Joining && r.Freshness().Age == 0
}

// Save implements [kv.Replica].
func (r replica) Save(ctx context.Context) (saved bool, err error) {
	if r.loop.save == nil {
		return false, nil
	}
	err = r.loop.save(ctx)
	return err == nil, err
}

// beginSave saves the shared facts for the machine, which goes on meanwhile; see [core.Output.Save].
func (l *Loop) beginSave() {
	l.background(func(ctx context.Context) func() {
		failed := l.save(ctx) != nil // the data directory logs and counts that
		return func() { l.Step(&core.Saved{Failed: failed}) }
	})
}

// awaitSpread waits until all live members have all writes of this node, or until it has begun to leave.
func (d *Driver) awaitSpread(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	spread := make(chan struct{})
	if err := d.Do(ctx, func(l *Loop) { l.spreading.add(spread) }); err != nil {
		return err
	}
	select {
	case <-spread:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-d.done:
		return view.ErrClosed
	}
}

// spreading has the calls of [Driver.awaitSpread].
type spreading struct {
	*protocol

	waiting []chan struct{}
}

// add adds a call. While a [core.Confirm] lasts, the machine asks the members that receipts have not counted.
func (s *spreading) add(call chan struct{}) {
	s.waiting = append(s.waiting, call)
	s.look()
	if len(s.waiting) > 0 {
		s.Step(&core.Confirm{Last: true})
	}
}

// look ends the calls if they need not wait any longer.
func (s *spreading) look() {
	if len(s.waiting) == 0 {
		return
	}
	// A write from before a member joined or returned is not spreading, but that member may be its only taker.
	isSpread := s.Machine.Spreading() == 0 && !s.Machine.SharedOnlyHere()
	if s.leaving != nil || s.Machine.Live() < 2 || isSpread {
		for _, call := range s.waiting {
			close(call)
		}
		s.waiting = nil
	}
}
