package overload

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/bench/system"
	"github.com/hearsay-gossip/hearsay/internal/lab/harness"
)

// counts are those of messages, and of their deliveries, since the start. A message is whole if all its deliveries are useful.
type counts struct{ offered, accepted, useful, late, whole int }

// ledger decides which deliveries are useful: the first of a message at a node other than its origin,
// if it is within the deadline. It is safe for concurrent use.
type ledger struct {
	deadline time.Duration

	mu       sync.Mutex
	counts   counts
	messages []message // by number
}

type message struct {
	due     time.Time
	has     []bool // by node
	lacking int    // nodes that have not got it in time
}

func newLedger(deadline time.Duration) *ledger { return &ledger{deadline: deadline} }

// offer returns the payload of a new message: its number, and bytes that do not compress.
func (l *ledger) offer(origin, nodes, size int, due time.Time) []byte {
	payload, m := make([]byte, size), message{due, make([]bool, nodes), nodes - 1}
	_, _ = rand.Read(payload) // never fails
	m.has[origin] = true
	l.mu.Lock()
	defer l.mu.Unlock()
	binary.BigEndian.PutUint64(payload, uint64(len(l.messages)))
	l.messages = append(l.messages, m)
	l.counts.offered++
	return payload
}

func (l *ledger) accept() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.counts.accepted++
}

// deliver notes that the application of a node has got a payload, of which it needs only the number.
func (l *ledger) deliver(node int, payload []byte, now time.Time) {
	if len(payload) < system.IDSize {
		return
	}
	number := binary.BigEndian.Uint64(payload)
	l.mu.Lock()
	defer l.mu.Unlock()
	if number >= uint64(len(l.messages)) || l.messages[number].has[node] {
		return
	}
	m := &l.messages[number]
	m.has[node] = true
	if now.Sub(m.due) <= l.deadline {
		l.counts.useful++
		if m.lacking--; m.lacking == 0 {
			l.counts.whole++
		}
	} else {
		l.counts.late++
	}
}

func (l *ledger) read() counts {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.counts
}

// generator is an open loop: it offers messages to the nodes in turn, whether or not earlier requests
// have returned. Nothing is retried.
type generator struct {
	nodes  []node
	ledger *ledger
	size   int
	open   []chan struct{} // for each node, an element for each open request
	turn   int
	last   time.Time // when the last message was due
	end    time.Time // of the last span
}

func newGenerator(nodes []node, l *ledger, size, clients int) *generator {
	now := time.Now()
	g := &generator{nodes: nodes, ledger: l, size: size, last: now, end: now}
	for range nodes {
		g.open = append(g.open, make(chan struct{}, clients))
	}
	return g
}

// offer keeps a rate of messages for a span, which begins where the last one has ended. Requests may outlast it.
func (g *generator) offer(ctx context.Context, rate float64, span time.Duration) error {
	begin, pause := g.end, time.Duration(float64(time.Second)/rate)
	g.end = begin.Add(span)
	for {
		due := g.last.Add(pause)
		if due.Before(begin) { // the rate has risen
			due = begin
		}
		if due.After(g.end) {
			return harness.Sleep(ctx, time.Until(g.end))
		}
		if err := harness.Sleep(ctx, time.Until(due)); err != nil {
			return err
		}
		g.last = due
		g.send(ctx, due)
	}
}

func (g *generator) send(ctx context.Context, due time.Time) {
	origin := g.turn % len(g.nodes)
	g.turn++
	payload := g.ledger.offer(origin, len(g.nodes), g.size, due)
	select {
	case g.open[origin] <- struct{}{}:
	default:
		return // a queue here would make all messages late for a system that slows its clients down
	}
	go func() {
		ctx, cancel := context.WithDeadline(ctx, due.Add(g.ledger.deadline)) // the message is of no use after that
		defer cancel()
		if g.nodes[origin].publish(ctx, payload) == nil {
			g.ledger.accept()
		}
		<-g.open[origin]
	}()
}
