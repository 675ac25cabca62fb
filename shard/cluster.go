package shard

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/door"
	"github.com/hearsay-gossip/hearsay/member"
)

// A shard starts empty if no member has a copy. That is right only if the node's members are all that there are. This file
// has the cases in which a ready node has reason to doubt it.

const retireAdvice = `if hosts are gone for good, retire them with "hearsay force-leave" or Node.Retire`

var (
	errUnfound = errors.New("waiting for a second node, since a running cluster may have this node as its seed")
	errUnmet   = errors.New("waiting for the peers of the node's last run, which may have the map (" + retireAdvice + ")")
)

// healPatience is how long the members behind a partition still count after this side has ceased to be the smaller one.
// They return one by one, and all nodes agree on the member list within 45 s.
const healPatience = time.Minute

// awaitCluster waits until the node knows the members that may have the map, and reads their cards.
func (h *host) awaitCluster() error {
	defer h.setAwaited(nil)
	if err := h.node.WaitReady(h.ctx); err != nil {
		return err
	}
	h.awaitSecondNode()
	h.awaitFormerPeers()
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

// awaitFormerPeers waits while the node has restarted without finding most of its cluster, and no member has the map open.
func (h *host) awaitFormerPeers() {
	for h.ctx.Err() == nil && len(h.node.Freshness().Unmet) > 0 {
		h.readMetadata()
		h.mu.Lock()
		established := h.layout.hasPhase(copying, leaving)
		h.mu.Unlock()
		if established {
			return
		}
		h.setAwaited(errUnmet)
		sleep(h.ctx, pauseMax)
	}
}

// noteOtherSide updates otherSide. That has the members that may have copies behind a partition of which this is the smaller side,
// each with the last time at which the node said so. While there are any, no shard starts empty.
func (h *host) noteOtherSide() {
	missing := door.Inside.OtherSide(h.node)
	h.mu.Lock()
	defer h.mu.Unlock()
	hadAny := len(h.otherSide) > 0
	for _, id := range missing {
		h.otherSide[id] = time.Now()
	}
	maps.DeleteFunc(h.otherSide, func(id member.NodeID, noted time.Time) bool {
		return time.Since(noted) > healPatience || !h.mayHideCopies(id)
	})
	if !hadAny || len(h.otherSide) > 0 {
		return
	}
	for _, s := range h.shards {
		if !s.complete { // a new claim may find that there is no complete copy
			h.resign(s)
		}
	}
}

// mayHideCopies reports whether a member may have copies that a claim would not find. The caller holds mu.
func (h *host) mayHideCopies(id member.NodeID) bool {
	m, listed := h.node.LookupID(id)
	if !listed || m.Standing == member.Ended || m.Standing == member.Replaced {
		return false
	}
	if c, known := h.cards[id]; known {
		return c.Phase != gone && h.peers[c.Run] == nil
	}
	// The node has the metadata of a silent member only if that member went missing after the node's start.
	return m.Standing == member.Present || m.Since.Before(door.Inside.Started(h.node))
}

// setAwaited records why the member does not join the map yet, and logs a new reason.
func (h *host) setAwaited(reason error) {
	h.mu.Lock()
	isNew := !errors.Is(reason, h.awaited)
	h.awaited = reason
	h.mu.Unlock()
	if reason != nil && isNew {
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
