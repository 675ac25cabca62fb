package shard

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// strangerTimeout is longer than a node that has just started lets a request wait for a handler.
	strangerTimeout = 5 * time.Second
	strangersAtOnce = 64
	// heirPatience is how long Close waits for an unreachable member if no other can take the keys. A false suspicion is refuted sooner.
	heirPatience = 5 * time.Second
	// closeTimeout leaves time for the shutdown of the node within the 30 s that Kubernetes allows.
	closeTimeout = 20 * time.Second
	// farewellTimeout bounds the wait for writes in progress, and for peers to hear that the map is closed. They also
	// learn it from the metadata.
	farewellTimeout = time.Second
)

// join takes the member through the phases up to serving, unless Close overtakes it.
func (h *host) join() {
	if h.awaitCluster() != nil {
		return
	}
	h.enter(greeting)
	established := false
	h.await(h.ctx, func() bool {
		established = h.layout.hasPhase(copying, leaving)
		return h.allTold()
	})
	if !established { // metadata may not have arrived yet from others that are opening the map
		inParallel(h.node.AvailableMembers(), strangersAtOnce, h.greetStranger)
		h.await(h.ctx, h.allTold)
	}
	h.enter(copying)
	h.await(h.ctx, func() bool { return h.layout.now.Len() == 0 || h.allShards((*shard).isPlaced) })
	h.enter(serving)
	if h.await(h.ctx, func() bool { return h.self.Phase == serving && h.allTold() && h.allShards((*shard).isSettled) }) {
		close(h.settled)
	}
}

// greetStranger finds out whether a member has the map open, for as long as that member is alive.
func (h *host) greetStranger(m hearsay.Member) {
	var pause backoff
	for listed := !m.Self; listed && m.State == member.Alive && h.ctx.Err() == nil; m, listed = h.node.LookupID(m.ID) {
		h.mu.Lock()
		l := letter[reunion]{From: h.self}
		h.mu.Unlock()
		ctx, cancel := context.WithTimeout(h.ctx, strangerTimeout)
		cards, err := h.methods.greet.Call(ctx, h.node, m.ID, l)
		cancel()
		if err == nil || isAny(err, hearsay.ErrNoHandler, hearsay.ErrHandlerFailed, hearsay.ErrRefused) {
			h.learn(cards...)
			return
		}
		pause.wait(h.ctx, nil)
	}
}

// enter moves the member on to a phase, unless it is there or further already.
func (h *host) enter(next phase) {
	h.mu.Lock()
	if next <= h.self.Phase || (h.ctx.Err() != nil && next != gone) {
		h.mu.Unlock()
		return
	}
	h.self.Phase = next
	h.self.Revision++
	h.refresh()
	h.mu.Unlock()
	h.publish()
}

// publish puts this member's card into the node's metadata.
func (h *host) publish() {
	h.publishing <- struct{}{} // so that an older card cannot overwrite a newer one
	defer func() { <-h.publishing }()
	h.mu.Lock()
	text, _ := json.Marshal(h.self) // a card always encodes
	h.mu.Unlock()
	err := h.node.SetMeta(context.Background(), h.topic(), text)
	if err != nil && !isAny(err, hearsay.ErrClosed, hearsay.ErrLeft) {
		h.log.Error("cannot publish the map in the node's metadata", "err", err)
	}
}

// allTold reports whether all peers know this member's phase. The caller holds mu.
func (h *host) allTold() bool {
	for _, p := range h.peers {
		if p.told.Phase != h.self.Phase {
			return false
		}
	}
	return true
}

func (h *host) allShards(are func(*shard) bool) bool {
	return !slices.ContainsFunc(h.shards, func(s *shard) bool { return !are(s) })
}

func (h *host) waitSettled(ctx context.Context) error {
	select {
	case <-h.settled:
	case <-h.ctx.Done():
	case <-ctx.Done():
	}
	if h.ctx.Err() != nil {
		return fmt.Errorf("map %q: %w", h.name, ErrClosed)
	}
	select {
	case <-h.settled:
		return nil
	default:
		return fmt.Errorf("map %q has not settled, %d of %d shards are moving: %w", h.name, h.stats().Moving, len(h.shards), h.explain(ctx.Err()))
	}
}

func (h *host) close(ctx context.Context) error {
	if h.closing.Swap(true) {
		<-h.closed
		return h.closeErr
	}
	return h.closeOnce(ctx)
}

// closeForLeave closes the map because its node is about to leave. If the program is closing it already, the program gets
// the result.
func (h *host) closeForLeave(ctx context.Context) error {
	limit := closeTimeout
	if ctx.Err() != nil { // as in Close
		ctx = context.WithoutCancel(ctx)
	} else if deadline, has := ctx.Deadline(); has { // the goodbye needs the rest
		limit = min(limit, time.Until(deadline)/2)
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if !h.closing.Swap(true) {
		err := h.closeOnce(ctx)
		if err != nil { // a deferred Shutdown drops its error
			h.log.Warn("the node leaves with keys that it could not hand over", "err", err)
		}
		return err
	}
	select {
	case <-h.closed:
	case <-ctx.Done():
		h.stop()
	}
	return nil
}

func (h *host) closeOnce(ctx context.Context) error {
	defer close(h.closed)
	if ctx.Err() != nil { // it is that of a signal
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
		defer cancel()
	}
	h.handOver(ctx)
	cause := ctx.Err()
	if h.ctx.Err() != nil {
		cause = hearsay.ErrClosed
	}
	h.enter(gone)
	farewell, cancel := context.WithTimeout(ctx, farewellTimeout)
	defer cancel()
	h.await(farewell, func() bool { return h.allTold() && h.writing == 0 })
	h.stop()

	h.mu.Lock()
	keys := 0
	for _, s := range h.shards {
		keys += len(s.records)
		h.discardCopy(s)
	}
	clear(h.snapshots)
	h.mu.Unlock()
	if keys > 0 {
		h.closeErr = errors.Join(fmt.Errorf("close map %q with %d keys: %w", h.name, keys, ErrLastCopy), cause)
	}
	return h.closeErr
}

// handOver returns when the owners have released all copies of this member, or when that cannot happen.
func (h *host) handOver(ctx context.Context) {
	h.mu.Lock()
	from := h.self.Phase
	h.mu.Unlock()
	if from == waiting { // it has no copies, and a card would tell others that the map exists
		return
	}
	if from == serving { // otherwise draining would make it an owner
		h.enter(draining)
		h.await(ctx, func() bool { return h.layout.next.Len() == 0 || h.allShards((*shard).isPlaced) })
	}
	h.enter(leaving)
	released := func() bool { // and no owner will send anything more
		return h.allTold() && h.allShards(func(s *shard) bool { return !s.complete && len(s.seen) == 0 })
	}
	hasHeir := func() bool { return h.layout.hasPhase(greeting, serving) }
	for {
		done := false
		if !h.await(ctx, func() bool { done = released(); return done || !hasHeir() }) || done {
			return
		}
		patience, cancel := context.WithTimeout(ctx, heirPatience)
		h.await(patience, func() bool { done = !hasHeir(); return !done || h.layout.missing == 0 })
		cancel()
		if done {
			return
		}
	}
}
