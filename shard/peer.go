package shard

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/hearsay-gossip/hearsay/member"
)

// peer is another member, for as long as it is reachable without a break.
type peer struct {
	id   member.NodeID
	run  uint64
	ctx  context.Context // ends when the member is no longer reachable
	drop context.CancelFunc

	link atomic.Pointer[link]

	bundleMu sync.Mutex // guards the next two fields, in place of the host's mu
	inFlight int        // bundles
	bundle   *bundle    // waits to be sent; nil unless inFlight > 0

	otherZone bool
	ours      reunion // what greetings tell it
	theirs    reunion // what it has last told

	told  card          // the last card of this member that it has got
	due   []*follower   // its followers that have changes to send
	wake  chan struct{} // signals that due has grown
	slots chan struct{} // limits the snapshots that it is asked to fetch
}

// reunion is a random number for a member's return after the sender of a greeting had doubted it, or else 0. A node drops its answers to
// a member that it takes for dead. That member may have noticed nothing, and would wait for them until its requests time out.
type reunion uint64

// link ends the requests to a peer that are in flight.
type link struct {
	ctx context.Context
	end context.CancelFunc
}

// relink ends the present requests to the peer. Their senders retry.
func (p *peer) relink() {
	ctx, end := context.WithCancel(p.ctx)
	if old := p.link.Swap(&link{ctx, end}); old != nil {
		old.end()
	}
}

// addPeer begins to talk to a member. The caller holds mu.
func (h *host) addPeer(c card) {
	p := &peer{id: c.ID, run: c.Run, otherZone: c.Zone != h.self.Zone, wake: make(chan struct{}, 1), slots: make(chan struct{}, copiesAtOnce/2)}
	p.ctx, p.drop = context.WithCancel(h.ctx)
	p.relink()
	if h.doubted[c.ID] == c.Run {
		p.ours = reunion(randomID())
	}
	delete(h.doubted, c.ID)
	h.peers[c.Run] = p
	go h.converse(p)
	go h.sendChanges(p)
}

// converse sends a peer whatever it should know, apart from changes of keys.
func (h *host) converse(p *peer) {
	var pause backoff
	for p.ctx.Err() == nil {
		h.mu.Lock()
		changed := h.changed
		h.mu.Unlock()
		if h.greet(p) && h.sendOffers(p) && h.sendReport(p) {
			pause = 0
			select {
			case <-changed:
			case <-p.ctx.Done():
			}
			continue
		}
		pause.wait(p.ctx, nil)
	}
}

// greet sends a peer this member's card if the peer lacks it, and reports whether the peer now has it.
func (h *host) greet(p *peer) bool {
	h.mu.Lock()
	self, told := h.self, p.told
	h.mu.Unlock()
	if self.Phase == waiting || told == self {
		return true
	}
	cards, err := send(p.ctx, h, p, h.methods.greet, p.ours)
	if err != nil {
		return false
	}
	h.learn(cards...)
	h.mu.Lock()
	defer h.mu.Unlock()
	p.told = self
	h.notify()
	return true
}

// onGreeting returns the cards of all reachable members. Of two members that greet this one, the later thus learns of the earlier.
func (h *host) onGreeting(_ context.Context, from card, r reunion) ([]card, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if p := h.peers[from.Run]; p != nil && r != 0 && r != p.theirs {
		p.theirs = r
		p.relink()
	}
	cards := []card{h.self}
	for _, p := range h.peers {
		cards = append(cards, h.cards[p.id].card)
	}
	return cards, nil
}
