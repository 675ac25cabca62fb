package driver

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/core"
)

// publisher is a call of Broadcast that waits while the network is congested.
type publisher struct {
	receipt *Receipt
	in      *core.Publish
	since   core.Time
	size    int // of the payload
	// claimed is set by the loop when it publishes the message, or by the caller when it stops waiting.
	claimed   atomic.Bool
	published chan struct{}
}

// publishers are the calls that wait, the oldest first. The newest goes first: if more is offered than the network
// carries, the oldest would always have waited until its caller has nearly given up, and no message would be in time.
type publishers struct {
	waiting []*publisher
	bytes   int  // of their payloads
	oldest  bool // went last
}

// publisherPatience is after how long the oldest call gets every other turn, so that none waits for ever.
const publisherPatience = 5 * time.Second

// As many calls may wait as messages may be in flight.
const (
	publishersMax     = 1024
	publisherBytesMax = 8 << 20
)

// add reports false if too much waits already.
func (ps *publishers) add(p *publisher) bool {
	if ps.full() {
		ps.waiting = slices.DeleteFunc(ps.waiting, func(other *publisher) bool {
			gone := other.claimed.Load()
			if gone {
				ps.bytes -= other.size
			}
			return gone
		})
	}
	if ps.full() {
		return false
	}
	ps.waiting, ps.bytes = append(ps.waiting, p), ps.bytes+p.size
	return true
}

func (ps *publishers) full() bool {
	return len(ps.waiting) >= publishersMax || ps.bytes >= publisherBytesMax
}

// next claims the call whose turn it is; nil if none waits.
func (ps *publishers) next(now core.Time) *publisher {
	for len(ps.waiting) > 0 {
		i := len(ps.waiting) - 1
		oldest := !ps.oldest && now.Sub(ps.waiting[0].since) >= publisherPatience
		if oldest {
			i = 0
		}
		p := ps.waiting[i]
		ps.waiting[i], ps.bytes = nil, ps.bytes-p.size
		if oldest {
			ps.waiting = ps.waiting[1:]
		} else {
			ps.waiting = ps.waiting[:i]
		}
		if p.claimed.CompareAndSwap(false, true) {
			ps.oldest = oldest
			return p
		}
	}
	ps.waiting = nil
	return nil
}

// admitPublishers publishes the messages of waiting calls, as far as there is room.
func (l *Loop) admitPublishers() {
	for len(l.publishers.waiting) > 0 && (l.leaving != nil || !l.Machine.Outruns(l.Now())) {
		if p := l.publishers.next(l.Now()); p != nil {
			l.broadcast(p.receipt, p.in)
			close(p.published)
		}
	}
}
