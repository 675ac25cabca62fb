package memberlist

import (
	"sync"
	"time"
)

// gossipers are those of all nodes in this process. A [TransmitLimitedQueue] tells them when it gets
// a message, so that it need not wait for the next gossip interval. A queue does not know which node
// reads it, so all are told: there is rarely more than one, and to look into an empty queue is cheap.
var gossipers sync.Map // of *gossiper

func announceQueued(message []byte) {
	now := time.Now()
	for key := range gossipers.Range {
		if g := key.(*gossiper); g.m.toAll {
			g.with(func(e *echoes) { e.onQueued(message, now) })
		}
	}
}

func wakeGossipers() {
	for key := range gossipers.Range {
		signal(key.(*gossiper).wake)
	}
}
