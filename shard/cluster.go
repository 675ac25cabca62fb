package shard

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/door"
)

// A shard starts empty if no member has a copy. That is right only if the node's members are all that there are. This file
// has the cases in which a ready node has reason to doubt it.

var errUnfound = errors.New("waiting for a second node, since a running cluster may have this node as its seed")

// awaitCluster waits until the node knows the members that may have the map, and reads their cards.
func (h *host) awaitCluster() error {
	defer h.setAwaited(nil)
	if err := h.node.WaitReady(h.ctx); err != nil {
		return err
	}
	h.awaitSecondNode()
	if err := h.node.WaitReady(h.ctx); err != nil { // it may have met a member at the last moment
		return err
	}
	h.readMetadata()
	return nil
}

// awaitSecondNode waits until a node that has started alone has synced with a member, or a running cluster would have found it. A
// node without seeds is ready at once, and cannot tell its first start from a restart without its data.
func (h *host) awaitSecondNode() {
	deadline := door.Inside.Started(h.node).Add(door.Inside.FoundWithin(h.node))
	if h.node.Self().Addr.Addr().IsLoopback() || !time.Now().Before(deadline) {
		return
	}
	if len(h.node.Members()) == 1 {
		h.setAwaited(errUnfound)
	}
	ctx, cancel := context.WithDeadline(h.ctx, deadline)
	defer cancel()
	for range h.node.Loading(ctx) { // it ends when the node has synced with its members
	}
}

// setAwaited records and logs why the member does not join the map yet.
func (h *host) setAwaited(reason error) {
	h.mu.Lock()
	h.awaited = reason
	h.mu.Unlock()
	if reason != nil {
		h.log.Info("map has not started", "reason", reason)
	}
}

// explain adds to the error of a wait why the member has not joined the map, if there is such a reason.
func (h *host) explain(err error) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.awaited == nil {
		return err
	}
	return fmt.Errorf("%w: %w", h.awaited, err)
}
