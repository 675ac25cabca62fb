package main

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"sync"

	"github.com/bits-and-blooms/bloom/v3"

	"github.com/hearsay-gossip/hearsay"
)

// poolTopic: a message is a transaction; a query is a filter of those that the
// asker has, and the answer some of the others.
const poolTopic = "pool"

const (
	// poolMax bounds the transactions that wait for a block.
	poolMax = 100_000
	// answerMax is how many bytes of them one answer has; the rest is asked for next.
	answerMax = 1 << 18

	// The filter has a word for each 6 transactions, and 7 hashes for each transaction. It
	// hides one of 170 that the asker lacks.
	wordItems, filterHashes = 6, 7
	saltSize                = 8
)

// Pool keeps the transactions that wait for a block. They have no numbers, and any node may
// have any of them. So a node that was away asks with a Bloom filter, and gets what is
// definitely not in it. A transaction that the filter hides this time is found the next
// time, since the salt changes.
type Pool struct {
	ctx  context.Context
	node hearsay.AnyNode
	draw func(n int) int

	mu    sync.Mutex
	known map[Hash]bool
	all   [][]byte // the oldest first
}

// NewPool joins a node in keeping the pool until ctx ends.
func NewPool(ctx context.Context, node hearsay.AnyNode, draw func(n int) int) *Pool {
	p := &Pool{ctx: ctx, node: node, draw: draw, known: make(map[Hash]bool)}
	node.Handle(ctx, poolTopic, func(_ context.Context, m hearsay.Message) { p.add(m.Payload) })
	node.HandleQueries(ctx, poolTopic, func(_ context.Context, q hearsay.Question) ([]byte, error) {
		return p.lacking(q.Payload), nil
	})
	return p
}

// Submit adds a transaction and broadcasts it.
func (p *Pool) Submit(ctx context.Context, transaction []byte) error {
	p.add(transaction)
	return p.node.Publish(ctx, hearsay.Message{Topic: poolTopic, Payload: transaction})
}

// Len returns how many transactions wait.
func (p *Pool) Len() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.all)
}

func (p *Pool) add(transaction []byte) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if h := Hash(sha256.Sum256(transaction)); len(transaction) > 0 && !p.known[h] && len(p.all) < poolMax {
		p.known[h] = true
		p.all = append(p.all, slices.Clone(transaction))
	}
}

// CatchUp asks some member for transactions that are not here. Call it now and then.
func (p *Pool) CatchUp() {
	names := others(p.node)
	if len(names) == 0 {
		return
	}
	askOne(p.ctx, p.node, names[p.draw(len(names))], poolTopic, p.filter(), func(answer []byte) {
		for len(answer) > 0 {
			length, n := binary.Uvarint(answer)
			if n <= 0 || length > uint64(len(answer)-n) {
				return
			}
			p.add(answer[n:][:length])
			answer = answer[n+int(length):]
		}
	})
}

// filter returns a salt and the words of a Bloom filter of all that is here.
func (p *Pool) filter() []byte {
	p.mu.Lock()
	defer p.mu.Unlock()
	question := binary.BigEndian.AppendUint64(nil, uint64(p.draw(1<<31-1)))
	words := make([]uint64, len(p.all)/wordItems+1)
	f := bloom.From(words, filterHashes)
	for _, t := range p.all {
		f.Add(slices.Concat(question, t))
	}
	for _, word := range words {
		question = binary.BigEndian.AppendUint64(question, word)
	}
	return question
}

// lacking returns the transactions that are not in the asker's filter, each behind its
// length.
func (p *Pool) lacking(question []byte) (answer []byte) {
	if len(question) <= saltSize || len(question)%8 != 0 {
		return nil
	}
	words := make([]uint64, len(question)/8-1)
	for i := range words {
		words[i] = binary.BigEndian.Uint64(question[saltSize+8*i:])
	}
	f := bloom.From(words, filterHashes)
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range p.all {
		if !f.Test(slices.Concat(question[:saltSize], t)) && len(answer)+len(t) < answerMax {
			answer = append(binary.AppendUvarint(answer, uint64(len(t))), t...)
		}
	}
	return answer
}
