package demo

import (
	"context"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay"
)

const (
	// topic is the topic of the events that the page sends, and prefix begins the facts that it
	// sets.
	topic  = "demo"
	prefix = "demo/"
	// spreadBound is how long the page waits until all nodes have what it told. Those across a cut
	// get it later.
	spreadBound = 1500 * time.Millisecond
)

// spreads records when each node gets the events and facts that the page sends. It is safe for
// concurrent use.
type spreads struct {
	mu   sync.Mutex
	open map[string]*spread // by text
}

// spread records the arrival of one text.
type spread struct {
	began   time.Time
	wanted  int             // how many nodes are to get it
	arrived map[int]arrival // by node
	all     chan struct{}   // closed when that many have it
}

// expect begins to follow a text. Call it before the text is told.
func (s *spreads) expect(text string, nodes int) *spread {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open == nil {
		s.open = make(map[string]*spread)
	}
	one := &spread{began: time.Now(), wanted: nodes, arrived: make(map[int]arrival), all: make(chan struct{})}
	s.open[text] = one
	return one
}

// note says that a text has come to a node.
func (s *spreads) note(node int, text string, a arrival) {
	s.mu.Lock()
	defer s.mu.Unlock()
	one := s.open[text]
	if one == nil {
		return
	}
	if _, again := one.arrived[node]; again {
		return
	}
	one.arrived[node] = a
	if len(one.arrived) == one.wanted {
		close(one.all)
	}
}

// await returns when all nodes have the text, or after a while, and how it came to those that have.
func (s *spreads) await(ctx context.Context, text string, one *spread) map[int]arrival {
	ctx, cancel := context.WithTimeout(ctx, spreadBound)
	defer cancel()
	select {
	case <-one.all:
	case <-ctx.Done():
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.open, text)
	return one.arrived
}

// follow notes what comes to a node, until it ends.
func (s *spreads) follow(i int, node *hearsay.Node) {
	var both sync.WaitGroup
	both.Go(func() {
		for m := range node.Messages(context.Background(), topic) {
			s.note(i, string(m.Payload), arrival{at: m.Time, hops: m.Hops})
		}
	})
	for c := range node.Facts(prefix).Watch(context.Background(), "") {
		if c.Kind == hearsay.ChangeSet {
			s.note(i, c.Fact.Value, arrival{at: time.Now(), hops: compared})
		}
	}
	both.Wait()
}
