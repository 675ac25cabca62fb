package memberlist

import (
	"context"
	"sync"
	"time"
)

// letter is a message for Delegate.NotifyMsg.
type letter struct {
	message   []byte
	gossip    bool // it was queued for all members, as far as is known
	everybody bool // all members get it
}

// inbox holds messages until Delegate.NotifyMsg has taken them. As in memberlist, packets are taken
// one after another, the newest first, and reliable messages do not wait for each other.
type inbox struct {
	mu           sync.Mutex
	reliable     [][]byte
	reliableSize int // bytes in them
	moreReliable chan struct{}

	packets []letter
	size    int  // bytes in them
	held    bool // whether packets wait, see hold
	open    bool // set once a state was merged; packets are never held after that
	more    chan struct{}
}

const (
	// burstMax and burstBytes bound the gossip that may wait beyond [Config.HandoffQueueDepth]. Members
	// may send a round early, and with BroadcastToAll a full queue in a second.
	burstMax, burstBytes = 1 << 17, 64 << 20
	// reliableMax is how many reliable messages may be in the delegate.
	reliableMax = 1024
	// reliableLead is how long a call of the delegate has before the next reliable message is given
	// to it. So a quick delegate gets them in order, and a slow call holds up no other.
	reliableLead = 20 * time.Millisecond
)

func newInbox() *inbox {
	return &inbox{moreReliable: make(chan struct{}, 1), more: make(chan struct{}, 1)}
}

// putPackets adds messages that may get lost, and returns how many find no room.
func (b *inbox) putPackets(limit int, letters ...letter) (dropped int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, l := range letters {
		if len(b.packets) < max(limit, 1) || l.gossip && len(b.packets) < burstMax && b.size < burstBytes {
			b.packets, b.size = append(b.packets, l), b.size+len(l.message)
		} else {
			dropped++
		}
	}
	signal(b.more)
	return dropped
}

// putReliable adds a message that must not get lost, unless limit bytes wait already. To wait for room would hold
// up the messages behind it, which their senders take for delivered.
func (b *inbox) putReliable(limit int, message []byte) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.reliableSize >= limit {
		return false
	}
	b.reliable, b.reliableSize = append(b.reliable, message), b.reliableSize+len(message)
	signal(b.moreReliable)
	return true
}

func (b *inbox) takeReliable() (message []byte, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.reliable) == 0 {
		return nil, false
	}
	message, b.reliable[0] = b.reliable[0], nil
	b.reliable, b.reliableSize = b.reliable[1:], b.reliableSize-len(message)
	return message, true
}

func (b *inbox) take() (l letter, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	last := len(b.packets) - 1
	if last < 0 || b.held {
		return l, false
	}
	l, b.packets[last] = b.packets[last], l
	b.packets, b.size = b.packets[:last], b.size-len(l.message)
	return l, true
}

// hold keeps packets here until release, while the node joins its first cluster. So the program
// gets the state of the cluster first, and the messages that came earlier after it. Serf then
// ignores the messages that are part of the state.
func (b *inbox) hold() { b.set(true, false) }

// merged says that the program has the state of a cluster.
func (b *inbox) merged() { b.set(false, true) }

func (b *inbox) release() { b.set(false, false) }

func (b *inbox) set(hold, open bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.open = b.open || open
	b.held = hold && !b.open
	signal(b.more)
}

// runPackets hands packets to notify until ctx ends.
func (b *inbox) runPackets(ctx context.Context, notify func(letter)) {
	for ctx.Err() == nil {
		if l, ok := b.take(); ok {
			notify(l)
		} else {
			get(ctx, b.more)
		}
	}
}

// runReliable hands reliable messages to notify until ctx ends.
func (b *inbox) runReliable(ctx context.Context, notify func(letter)) {
	calls := make(chan struct{}, reliableMax)
	for ctx.Err() == nil {
		message, ok := b.takeReliable()
		if !ok {
			get(ctx, b.moreReliable)
			continue
		}
		if !put(ctx, calls, struct{}{}) {
			return
		}
		slow, done := len(calls) > 1, make(chan struct{})
		go func() {
			notify(letter{message: message})
			<-calls
			close(done)
		}()
		if !slow {
			closesWithin(done, reliableLead)
		}
	}
}
