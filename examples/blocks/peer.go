package main

import (
	"context"
	"slices"
	"sync"

	"github.com/hearsay-gossip/hearsay"
)

// Topics. Requests and messages have separate ones.
const (
	blockTopic = "block" // a message is a block; a request is for the block of a hash
	tipTopic   = "tip"   // a request is for the hash of the last block
)

// others returns the names of the other members that can take a request.
func others(node hearsay.AnyNode) (names []string) {
	for _, m := range node.LiveMembers() {
		if !m.Self && !m.Held {
			names = append(names, m.Name)
		}
	}
	return names
}

// askOne sends a request to one member, and calls done with the answer, or with nil if the request has failed.
func askOne(ctx context.Context, node hearsay.AnyNode, name, topic string, question []byte, done func(answer []byte)) {
	m, _ := node.Lookup(name)
	node.RequestFunc(ctx, m.ID, topic, question, func(answer []byte, _ error) { done(answer) })
}

// Peer keeps the chain of one node up to date: blocks come as messages, and what
// is missing is asked for.
type Peer struct {
	ctx   context.Context
	node  hearsay.AnyNode
	chain *Chain
	draw  func(n int) int // a random number below n
	news  func(Block)     // called with each block that becomes part of the chain

	mu     sync.Mutex
	asking map[Hash]bool
	asked  int // blocks that were asked for, and came
}

// NewPeer joins a node in keeping the chain until ctx ends.
func NewPeer(ctx context.Context, node hearsay.AnyNode, draw func(n int) int, news func(Block)) *Peer {
	p := &Peer{ctx: ctx, node: node, chain: NewChain(), draw: draw, news: news, asking: make(map[Hash]bool)}
	node.Handle(ctx, blockTopic, func(_ context.Context, m hearsay.Message) { p.receive(&m) })
	node.HandleQueries(ctx, blockTopic, func(_ context.Context, q hearsay.Question) ([]byte, error) {
		if len(q.Payload) == len(Hash{}) {
			if b, known := p.chain.Block(Hash(q.Payload)); known {
				return b.encoded, nil
			}
		}
		return nil, nil // this node lacks the block
	})
	node.HandleQueries(ctx, tipTopic, func(context.Context, hearsay.Question) ([]byte, error) {
		tip := p.chain.Tip().Hash
		return tip[:], nil
	})
	return p
}

// Extend makes a block on top of the chain and broadcasts it.
func (p *Peer) Extend(ctx context.Context, payload []byte) (Block, error) {
	b := NewBlock(p.chain.Tip(), payload)
	if err := p.node.Publish(ctx, hearsay.Message{Topic: blockTopic, Payload: b.encoded}); err != nil {
		return Block{}, err
	}
	p.take(b, "")
	return b, nil
}

// receive takes a message. A marker of lost messages has no payload. What was lost is found
// through the next block, or by CatchUp.
func (p *Peer) receive(m *hearsay.Message) {
	if b, err := ReadBlock(m.Payload); err == nil {
		p.take(b, m.OriginName)
	}
}

// take adds a block. If its parent is missing, the sender is asked for it.
func (p *Peer) take(b Block, from string) {
	linked, missing := p.chain.Add(b)
	for _, l := range linked {
		p.news(l)
	}
	if missing != (Hash{}) {
		p.fetch(missing, from)
	}
}

// CatchUp asks a member for its last block, which leads to all before it. Call it now and
// then, to find blocks that were missed and have no successor.
func (p *Peer) CatchUp() {
	names := others(p.node)
	if len(names) == 0 {
		return
	}
	name := names[p.draw(len(names))]
	askOne(p.ctx, p.node, name, tipTopic, nil, func(answer []byte) {
		if len(answer) != len(Hash{}) {
			return
		}
		if h := Hash(answer); h != (Hash{}) && !p.isAsking() {
			p.fetch(h, name)
		}
	})
}

// isAsking reports whether a block is being fetched. The last block may then have arrived already, and wait for its parents.
func (p *Peer) isAsking() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.asking) > 0
}

// fetch asks for a block: first the member that spoke of it, then others.
func (p *Peer) fetch(h Hash, from string) {
	if p.begin(h) {
		p.ask(h, from, len(others(p.node)))
	}
}

// begin reports whether a block should be asked for: it is missing, and no other request
// for it is running. If so, end must follow.
func (p *Peer) begin(h Hash) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if _, known := p.chain.Block(h); known || p.asking[h] {
		return false
	}
	p.asking[h] = true
	return true
}

// ask asks one member for a block, and then others, up to a number of tries.
func (p *Peer) ask(h Hash, name string, tries int) {
	names := others(p.node)
	if p.ctx.Err() != nil || tries == 0 || len(names) == 0 {
		p.end(h, false)
		return
	}
	if !slices.Contains(names, name) {
		name = names[p.draw(len(names))]
	}
	askOne(p.ctx, p.node, name, blockTopic, h[:], func(answer []byte) {
		b, err := ReadBlock(answer)
		if err != nil || b.Hash != h {
			p.ask(h, "", tries-1)
			return
		}
		p.end(h, true)
		p.take(b, name)
	})
}

func (p *Peer) end(h Hash, came bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.asking, h)
	if came {
		p.asked++
	}
}

// Asked returns how many blocks came because they were asked for.
func (p *Peer) Asked() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.asked
}
