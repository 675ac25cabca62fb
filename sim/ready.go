package sim

import (
	"context"
	"errors"
	"fmt"
)

// readiness is what [Node.WaitReady] knows of the initial sync.
type readiness struct {
	followed bool
	unready  error // once followed: why the node is not ready, or nil
}

// WaitReady lets time pass until the node has the members, metadata and shared facts of its cluster, or is
// the first of it, as WaitReady of a real node does. The first call begins the initial sync, even in a handler.
// Errors are those of [Node.WaitJoined], together with the reason why the node is not ready.
func (n *Node) WaitReady(ctx context.Context) error {
	r := &n.readiness
	if !r.followed {
		if err := n.writable(ctx); err != nil {
			return fmt.Errorf("wait for the initial sync: %w", err)
		}
		r.followed = true
		n.OnLoading(true, nil, func(err error) { r.unready = err })
	}
	if err := n.wait(ctx, func() bool { return r.unready == nil }); err != nil {
		return fmt.Errorf("wait for the initial sync: %w", errors.Join(err, r.unready))
	}
	return nil
}
