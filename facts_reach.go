package hearsay

import (
	"context"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/kv"
)

// mayLackWrites reports whether other members may have finished writes that the node lacks; see [core.CheckReach]. Unless
// the terms have NoSync, that takes a broadcast. If it cannot wait for that, it goes by what the node has noticed.
func (f Facts) mayLackWrites(ctx context.Context) bool {
	doubtful, _ := f.checkReach(ctx)
	return doubtful
}

// checkReach is mayLackWrites, and also reports whether it could wait for the result.
func (f Facts) checkReach(ctx context.Context) (doubtful, checked bool) {
	done := make(chan struct{})
	in := core.CheckReach{Quiet: f.terms.NoSync, Then: func() { close(done) }}
	if f.replica.Write(ctx, func(_ kv.Machine, step func(core.Input)) { step(&in) }) != nil { // the caller's next write fails, too
		return false, false
	}
	checked = f.replica.AwaitClosed(ctx, done)
	return checked && in.Doubtful, checked
}

// mayExistElsewhere reports whether a key has no value here, and may have one that the node has missed.
func (f Facts) mayExistElsewhere(ctx context.Context, key string) bool {
	_, found := f.Get(key)
	return !found && f.checkKey(key) == nil && f.mayLackWrites(ctx)
}

// MayLackWrites is [Facts.mayLackWrites].
func (inside) MayLackWrites(ctx context.Context, f Facts) bool { return f.mayLackWrites(ctx) }
