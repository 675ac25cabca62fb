package view

import (
	"context"

	"github.com/hearsay-gossip/hearsay/internal/core"
)

// awaiter is a [Replica] that can wait for its machine. Real and simulated nodes can.
type awaiter interface {
	// AwaitClosed reports whether a step of the machine has closed a channel before ctx or the node has ended.
	// In a handler of a simulated node, it does not wait.
	AwaitClosed(ctx context.Context, closed <-chan struct{}) bool
}

// mayLackWrites reports whether other members may have finished writes that the node lacks; see [core.CheckReach]. Unless
// the terms have NoSync, that takes a broadcast. If it cannot wait for that, it goes by what the node has noticed.
func (f Facts) mayLackWrites(ctx context.Context) bool {
	r, waits := f.replica.(awaiter)
	done := make(chan struct{})
	in := core.CheckReach{Quiet: f.terms.NoSync, Then: func() { close(done) }}
	if !waits || f.replica.Write(ctx, func(_ Machine, step func(core.Input)) { step(&in) }) != nil { // the caller's next write fails, too
		return false
	}
	return r.AwaitClosed(ctx, done) && in.Doubtful
}

// mayExistElsewhere reports whether a key has no value here, and may have one that the node has missed.
func (f Facts) mayExistElsewhere(ctx context.Context, key string) bool {
	_, found := f.Get(key)
	return !found && f.checkKey(key) == nil && f.mayLackWrites(ctx)
}

// MayLackWrites is mayLackWrites.
func (inside) MayLackWrites(ctx context.Context, f Facts) bool { return f.mayLackWrites(ctx) }
