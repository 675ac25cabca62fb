package memberlist

import (
	"context"
	"errors"
	"time"

	"github.com/hearsay-gossip/hearsay"
)

// This file is how messages travel with [Config.BroadcastToAll].

const (
	// pollsMax bounds the calls of Delegate.GetBroadcasts in a round. A queue returns each
	// message a dozen times at most.
	pollsMax = 64
	// drainMax bounds the rounds before a leave, since a program may always have a message.
	drainMax = 1024
)

// broadcasts is the part of a gossiper that sends to all members.
type broadcasts struct {
	pending []byte           // a batch that the node could not take yet
	receipt *hearsay.Receipt // of the latest one that went to all members
	unpaced bool             // that one came from no queue of ours: the program may have a message for each call
}

// broadcastRound takes messages for hearsay's protocol until the program has no more, or some are on their
// way, and reports whether there were any. The next round begins when these have arrived. So a
// queue, which returns each message several times, calls Broadcast.Finished when all members have it.
func (g *gossiper) broadcastRound() (busy bool) {
	m := g.m
	if !g.mayPoll() || !g.flush() {
		return false
	}
	relays := max(m.config.GossipNodes, 1)
	g.chooseTargets()
	for range pollsMax {
		messages := m.config.Delegate.GetBroadcasts(messageOverhead, min(m.room(), messageMax/2))
		if len(messages) == 0 {
			return busy
		}
		busy = true
		all, some := g.batches(messages, m.config.NodeSelection != nil)
		if len(some) > 0 {
			g.relay(g.nextTarget(0), some)
			relays--
		}
		g.pending = all
		g.with(func(e *echoes) { g.unpaced = e.find(messages[0]) == nil })
		if !g.flush() || len(all) > 0 || relays == 0 {
			break
		}
	}
	return true
}

// drainToAll sends all that is queued for hearsay's protocol, and waits until it has arrived or ctx ends.
func (g *gossiper) drainToAll(ctx context.Context) {
	var receipts []*hearsay.Receipt
	for i, more := 0, true; i < drainMax && more && ctx.Err() == nil; i++ {
		more = g.broadcastRound()
		if g.receipt != nil {
			receipts, g.receipt = append(receipts, g.receipt), nil
		}
	}
	for _, r := range receipts {
		r.Wait(ctx) //nolint:errcheck // members that have the message repair the others
	}
}

// batches puts messages together by their routes.
func (g *gossiper) batches(messages [][]byte, selected bool) (all, some []byte) {
	now := time.Now()
	g.with(func(e *echoes) {
		for _, message := range messages {
			to := routeSome
			if !selected {
				to = e.sort(message, now)
			}
			switch to {
			case routeAll:
				all = appendMessage(all, message)
			case routeSome:
				some = appendMessage(some, message)
			case routeNone:
			}
		}
	})
	return all, some
}

// flush sends the pending batch to all members, and reports whether none is left.
func (g *gossiper) flush() bool {
	if len(g.pending) == 0 {
		return true
	}
	receipt, err := g.m.node.Broadcast(g.m.ctx, hearsay.Message{Topic: topicGossip, Payload: g.pending})
	if errors.Is(err, hearsay.ErrBackpressure) {
		return false
	}
	g.m.warnOf(err, "messages not sent")
	g.pending, g.receipt = nil, receipt
	return true
}

// copyToHearsay gives messages that go by memberlist's protocol to the members that do not speak it.
// That is needed for a moment when a node joins them that hearsay does not list yet.
func (g *gossiper) copyToHearsay(messages [][]byte) {
	var batch []byte
	for _, message := range messages {
		batch = appendMessage(batch, message)
	}
	if len(batch) > 0 && !g.m.left.Load() {
		if _, err := g.m.node.Broadcast(g.m.ctx, hearsay.Message{Topic: topicGossip, Payload: batch}); err != nil {
			g.m.warn("messages not sent", "err", err)
		}
	}
}
