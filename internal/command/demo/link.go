package demo

import (
	"sync"
	"time"
)

// link is a narrow link that all nodes share. It is in their way from when another program begins to fill
// it until its queue has drained. All methods are safe for concurrent use.
type link struct {
	mu     sync.Mutex
	rate   int       // in bytes per second
	filled time.Time // until when the other program sends
	free   time.Time // when the queue will be empty
	sent   uint64    // datagrams and writes to streams, also while the link is not in the way
}

const (
	// nodeRate is the bandwidth for each node, in bytes per second.
	nodeRate = 8_000
	// The other program keeps a queue of standingQueue. Datagrams that would wait for queueMax are lost.
	standingQueue = 500 * time.Millisecond
	queueMax      = 2 * time.Second
	// packetHead is the size of the headers of IP and UDP.
	packetHead = 28
)

// fill lets the other program send for a while, on a link for some nodes.
func (l *link) fill(nodes int, d time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rate, l.filled = nodes*nodeRate, time.Now().Add(d)
}

// queue returns how long a packet would wait now. The caller holds the lock.
func (l *link) queue(now time.Time) time.Duration {
	if now.Before(l.filled) && l.free.Sub(now) < standingQueue {
		l.free = now.Add(standingQueue)
	}
	return max(l.free.Sub(now), 0)
}

// pass puts a packet into the queue, and returns how long it waits there. If the queue is full, the packet takes no room.
func (l *link) pass(size int) (wait time.Duration, full bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sent++
	wait = l.queue(time.Now())
	if wait > 0 && wait < queueMax {
		l.free = l.free.Add(time.Duration(size+packetHead) * time.Second / time.Duration(l.rate))
	}
	return wait, wait >= queueMax
}

// load is what the page shows of the link.
type load struct {
	Filled      bool   `json:"filled"` // by the other program
	QueueMillis int64  `json:"queueMillis"`
	Packets     uint64 `json:"packets"`    // that all nodes have sent so far
	FallenBack  int    `json:"fallenBack"` // nodes that are overloaded
}

func (l *link) load() load {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	return load{Filled: now.Before(l.filled), QueueMillis: l.queue(now).Milliseconds(), Packets: l.sent}
}

// load returns how the link and the nodes stand.
func (c *cluster) load() load {
	l := c.network.link.load()
	for i, p := range c.places {
		node := c.node(i)
		if node != nil && !p.away.Load() && node.Stats().Congestion.Overloaded > 0 { // a frozen node would not answer
			l.FallenBack++
		}
	}
	return l
}
