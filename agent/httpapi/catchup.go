package httpapi

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay"
)

// factReader gives endpoints the shared facts to read. An agent that was killed may lack the writes
// of its last moment, which other members have. If it answered at once after the restart, clients
// would take these keys for deleted. So the first reads wait until the node has compared its facts
// with those of another member.
type factReader struct {
	node    Node
	agent   Agent
	begun   time.Time                 // when the agent started
	joined  atomic.Pointer[time.Time] // when a read first found the agent ready
	current atomic.Bool
}

const (
	// catchUpMax is how long after the start of the agent reads wait at most. Then they show what
	// the node has: its cluster may be out of reach.
	catchUpMax = 5 * time.Second
	// noFactsAfter is how long after its join a node without facts assumes that the cluster has
	// none. It can be short, since a seed sends a hash of its facts when it answers the join.
	noFactsAfter = time.Second
	catchUpEvery = 20 * time.Millisecond
)

// facts returns the shared facts once they can be read. If ctx ends first, it returns what is known.
func (f *factReader) facts(ctx context.Context) hearsay.Facts {
	f.wait(ctx)
	return f.node.Facts("")
}

// wait returns when the shared facts can be read, or ctx ends.
func (f *factReader) wait(ctx context.Context) {
	for !f.caughtUp() {
		select {
		case <-time.After(catchUpEvery):
		case <-ctx.Done():
			return
		}
	}
}

func (f *factReader) caughtUp() bool {
	if f.current.Load() {
		return true
	}
	if time.Since(f.begun) > catchUpMax || f.agent.Ready() == nil && f.agrees() {
		f.current.Store(true)
		return true
	}
	return false
}

// agrees reports whether the node had the same facts as another member at some time since its start,
// or there is nothing to compare. The agent must be ready.
func (f *factReader) agrees() bool {
	f.joined.CompareAndSwap(nil, new(time.Now()))
	lag := f.node.Lag()
	for _, m := range lag.Members {
		if m.InStep >= 0 {
			return true
		}
	}
	return len(lag.Members) == 0 || lag.Facts == 0 && time.Since(*f.joined.Load()) > noFactsAfter
}
