package driver

import (
	"context"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/copies"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/view"
)

// WaitReplicated waits until the given number of live members have a write; 0 means all of them. See [core.Replicate].
func (d *Driver) WaitReplicated(ctx context.Context, dot wire.Dot, members int) error {
	wait, ended := &core.Replicate{Dot: dot, Members: members}, make(chan error, 1)
	wait.Then = func() { ended <- (*copies.Wait)(wait).Err() }
	if err := d.Do(ctx, func(l *Loop) { l.Step(wait) }); err != nil {
		return err
	}
	select {
	case err := <-ended:
		return err
	case <-ctx.Done():
		d.post(func(l *Loop) { l.Step(&core.Abandon{Wait: wait}) })
		return ctx.Err()
	case <-d.done:
		return view.ErrClosed
	}
}

// AwaitClosed waits until the loop closes a channel, and reports whether it has before ctx or the node has ended.
func (r replica) AwaitClosed(ctx context.Context, closed <-chan struct{}) bool {
	select {
	case <-closed:
		return true
	case <-ctx.Done():
	case <-r.done:
	}
	return false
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
