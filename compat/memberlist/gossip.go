package memberlist

import (
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// gossipPause is the least time between two rounds: messages that are queued meanwhile
	// share a packet.
	gossipPause = 2 * time.Millisecond
	// pollsMax bounds the calls of Delegate.GetBroadcasts in a round. A queue returns each
	// message a dozen times at most.
	pollsMax = 64
)

// gossiper sends what the program has queued for all members.
type gossiper struct {
	m       *Memberlist
	echoes  echoes
	pending []byte           // a batch that the node could not take yet
	receipt *hearsay.Receipt // of the latest one that went to all members
	recent  recent
}

// run looks for messages when a queue has got one, and in each gossip interval.
func (g *gossiper) run(ctx context.Context) {
	if g.m.config.Delegate == nil {
		return
	}
	queued := queues.listen()
	defer queues.leave(queued)
	interval := g.m.config.GossipInterval
	if interval <= 0 {
		interval = time.Second
	}
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		var arrived <-chan struct{}
		if g.receipt != nil {
			arrived = g.receipt.Done()
		}
		select {
		case <-queued:
		case <-arrived:
			g.receipt = nil
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		g.round(ctx)
		select {
		case <-time.After(gossipPause):
		case <-ctx.Done():
			return
		}
	}
}

// round takes messages until the program has no more, or some are on their way. The next
// round begins when these have arrived. So a queue, which returns each message several
// times, calls Broadcast.Finished when all members have it.
func (g *gossiper) round(ctx context.Context) {
	if g.m.left.Load() || g.m.roster.size() < 2 || !g.flush(ctx) {
		return // they stay in the program's queue
	}
	targets := g.m.pick(g.m.config.GossipNodes)
	for range pollsMax {
		messages := g.m.config.Delegate.GetBroadcasts(batchOverhead, g.limit())
		if len(messages) == 0 {
			g.echoes.onEmpty()
			return
		}
		all, some := g.batches(messages)
		if len(some) > 0 && len(targets) > 0 {
			g.relay(targets[0], some)
			targets = targets[1:]
		}
		g.pending = all
		if !g.flush(ctx) || len(all) > 0 || len(some) > 0 && len(targets) == 0 {
			return
		}
	}
}

// remind sends a member the recent messages, some of which it has missed.
func (g *gossiper) remind(id member.NodeID) {
	missed := g.recent.all(time.Now())
	if len(missed) == 0 {
		return
	}
	if err := g.m.sendPart(g.m.ctx, id, topicGossip, missed); err != nil {
		g.m.log.Debug("recent messages not sent", "peer", id, "err", err)
	}
}

// relay hands messages to one member, which passes them on.
func (g *gossiper) relay(to *peer, batch []byte) {
	if err := g.m.sendSoon(to.id, topicRelay, batch); err != nil {
		g.m.log.Debug("gossip not sent", "peer", to.node.Name, "err", err)
	}
}

// limit returns how many bytes the program may give at a time.
func (g *gossiper) limit() int {
	return min(max(g.m.config.UDPBufferSize, 512), messageMax/2)
}

// batches puts messages together by their routes.
func (g *gossiper) batches(messages [][]byte) (all, some []byte) {
	now := time.Now()
	for _, message := range messages {
		to := routeSome
		if g.m.config.NodeSelection == nil {
			to = g.echoes.sort(message, now)
		}
		switch to {
		case routeAll:
			all = appendMessage(all, message)
		case routeSome:
			some = appendMessage(some, message)
		case routeNone:
		}
	}
	return all, some
}

// flush sends the pending batch to all members, and reports whether none is left.
func (g *gossiper) flush(ctx context.Context) bool {
	if len(g.pending) == 0 {
		return true
	}
	receipt, err := g.m.node.Broadcast(ctx, hearsay.Message{Topic: topicGossip, Payload: g.pending})
	if errors.Is(err, hearsay.ErrBackpressure) {
		return false
	}
	if err != nil {
		g.m.log.Warn("messages not sent", "err", err)
	} else {
		g.recent.add(g.pending, time.Now())
	}
	g.pending, g.receipt = nil, receipt
	return true
}

// pick returns up to n other members at random, from those that the program selects.
func (m *Memberlist) pick(n int) []*peer {
	others := m.roster.others()
	var preferred *peer
	if m.config.NodeSelection != nil {
		others, preferred = m.selected(others)
	}
	rand.Shuffle(len(others), func(i, j int) { others[i], others[j] = others[j], others[i] })
	if preferred != nil {
		others = append([]*peer{preferred}, others...)
	}
	return others[:min(max(n, 1), len(others))]
}

// selected asks [Config.NodeSelection] which members may be picked, and which must be.
func (m *Memberlist) selected(others []*peer) (chosen []*peer, preferred *peer) {
	states := make([]*NodeState, len(others))
	peers := make(map[*NodeState]*peer, len(others))
	for i, p := range others {
		states[i] = p.state()
		peers[states[i]] = p
	}
	selected, first := m.config.NodeSelection.SelectNodes(states)
	preferred = peers[first]
	for _, s := range selected {
		if p := peers[s]; p != nil && p != preferred {
			chosen = append(chosen, p)
		}
	}
	return chosen, preferred
}

// state returns a member as the fork's delegate sees it.
func (p *peer) state() *NodeState {
	s := &NodeState{Node: *p.node, Incarnation: uint32(p.seen.Incarnation), StateChange: p.seen.Since}
	return s
}
