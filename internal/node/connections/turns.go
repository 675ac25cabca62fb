package connections

import (
	"context"
	"fmt"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// handshakesMax is how many dials to one listener are under way at once; further ones wait. Handshakes share the
	// member's port and its CPU with those of gossip and joins.
	handshakesMax = 32
	// turnTimeout is how long a dial waits for its turn, which is about as long as Linux tries to connect. net/http does
	// not cancel the dial of a request that has ended, so dials to a member behind a firewall would otherwise pile up.
	turnTimeout = 2 * time.Minute
)

// destination is a listener of a member.
type destination struct {
	peer member.NodeID
	name string
}

// dialQueue has the dials to one destination.
type dialQueue struct {
	dials int           // under way or waiting; the table's lock guards it
	turns chan struct{} // has a token for each dial under way
}

// awaitTurn waits until fewer than handshakesMax dials to a destination are under way. The caller ends its turn with done.
func (t *Table) awaitTurn(ctx context.Context, to destination) (done func(), err error) {
	q := t.joinQueue(to)
	select {
	case q.turns <- struct{}{}:
		return func() {
			<-q.turns
			t.leaveQueue(to)
		}, nil
	case <-time.After(turnTimeout):
		err = fmt.Errorf("waited %v for earlier dials: %w", turnTimeout, context.DeadlineExceeded)
	case <-ctx.Done():
		err = ctx.Err()
	}
	t.leaveQueue(to)
	return nil, err
}

func (t *Table) joinQueue(to destination) *dialQueue {
	t.mu.Lock()
	defer t.mu.Unlock()
	q := t.queues[to]
	if q == nil {
		q = &dialQueue{turns: make(chan struct{}, handshakesMax)}
		t.queues[to] = q
	}
	q.dials++
	return q
}

func (t *Table) leaveQueue(to destination) {
	t.mu.Lock()
	defer t.mu.Unlock()
	q := t.queues[to]
	q.dials--
	if q.dials == 0 {
		delete(t.queues, to)
	}
}
