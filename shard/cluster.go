package shard

import (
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

// healPatience is how long the members behind a partition still count after this side has ceased to be the smaller one.
// They return one by one, and all nodes agree on the member list within 45 s.
const healPatience = time.Minute

// awaitCluster waits until the node knows the members that may have the map, and reads their cards.
func (h *host) awaitCluster() error {
	defer h.setAwaited(nil)
	for h.ctx.Err() == nil {
		if err := h.node.WaitReady(h.ctx); err != nil {
			return err
		}
		h.readMetadata()
		reason := h.doubt()
		if reason == nil {
			return nil
		}
		h.setAwaited(reason)
		sleep(h.ctx, pauseMax)
	}
	return h.ctx.Err()
}

// doubt returns why the map may exist at members that the node does not list, or nil.
func (h *host) doubt() error {
	h.mu.Lock()
	established := h.layout.hasPhase(copying, leaving)
	h.mu.Unlock()
	if established {
		return nil
	}
	return door.Inside.MayLackMembers(h.node)
}

// noteOtherSide updates otherSide. When that becomes empty, the incomplete shards are claimed again.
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
	// A member without a card has not opened the map, unless the node lacks its metadata. That is so if it has only just
	// returned, or if it went missing before the node's start.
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

// waitsFor returns why the member has not joined the map, or nil if it has or no reason is known.
func (h *host) waitsFor() error {
	if err := h.node.Ready(); err != nil {
		return err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.awaited
}

// explain adds the result of [host.waitsFor] to the error of a wait.
func (h *host) explain(err error) error {
	reason := h.waitsFor()
	if reason == nil {
		return err
	}
	return fmt.Errorf("%w: %w", reason, err)
}
