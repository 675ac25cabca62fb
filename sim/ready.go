package sim

import (
	"context"
	"errors"
	"fmt"

	"github.com/hearsay-gossip/hearsay/internal/core"
)

// WaitReady lets time pass until the node has the members, metadata and shared facts of its cluster, or is
// the first of it, as WaitReady of a real node does. Errors are those of [Node.WaitJoined], together with the reason
// why the node is not ready.
//
// If all nodes were killed and one stays down, the restarted nodes wait 30 s of virtual time for it, as real nodes do.
func (n *Node) WaitReady(ctx context.Context) error {
	if !n.followsSync {
		if err := n.writable(ctx); err != nil {
			return fmt.Errorf("wait for the initial sync: %w", err)
		}
		n.followSync()
	}
	err := n.wait(ctx, func() bool {
		s := n.machine.Loading()
		return s.Err == nil && !s.Joining
	})
	if err != nil {
		return fmt.Errorf("wait for the initial sync: %w", errors.Join(err, n.machine.Loading().Err))
	}
	return nil
}

// followSync notes that the application cares about the initial sync; see [Options.InitialSync].
func (n *Node) followSync() {
	n.followsSync = true
	if c := n.lab.cluster; !c.opts.InitialSync && !c.opts.KeepDisk { // a new node waits for no former peers
		c.Step(n.index, new(core.Former))
	}
}
