package sim

import (
	"context"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/frontend/kv"
)

// Turn implements [kv.Replica].
func (r replica) Turn(_ context.Context, f func(kv.Machine, func(core.Input))) error {
	if err := r.usable(); err != nil {
		return err
	}
	f(r.machine, func(in core.Input) { r.lab.cluster.Step(r.index, in) })
	return nil
}

// AwaitClosed lets time pass until a channel is closed.
func (r replica) AwaitClosed(ctx context.Context, closed <-chan struct{}) error {
	return r.wait(ctx, func() bool {
		select {
		case <-closed:
			return true
		default:
			return false
		}
	})
}

// Until lets time pass until a condition holds.
func (r replica) Until(ctx context.Context, holds func() bool) error { return r.wait(ctx, holds) }

// Current implements [kv.Replica].
func (r replica) Current() bool {
	s := r.machine.Loading()
	syncs := r.lab.cluster.opts.InitialSync || r.followsSync
	isLoading := syncs && (s.Err != nil || s.Joining)
	return !isLoading && r.Freshness().Age == 0
}
