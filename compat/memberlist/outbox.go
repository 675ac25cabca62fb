package memberlist

import (
	"context"
	"errors"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// outbox stands in for the kernel's buffers. It takes a message for hearsay's reliable delivery without waiting
// for the member, so one that pauses holds up neither the program nor the messages to others.
type outbox struct {
	m *Memberlist

	mu      monitor
	members map[member.NodeID]*backlog // those with messages on their way
}

// backlog is the messages on their way to one member.
type backlog struct {
	size int           // their bytes, and outboxEach for each
	last chan struct{} // closed when the latest one has ended
}

const (
	// outboxBytes bounds a backlog. outboxEach is about what a goroutine takes.
	outboxBytes, outboxEach = 32 << 20, 4 << 10
	// outboxLead is how long a message waits for the one before it. So they arrive in order at a quick member.
	outboxLead = 20 * time.Millisecond
)

var errBacklog = errors.New("the member has not taken the earlier messages")

// put sends a message of some bytes in the background. It waits for room for at most the timeout.
func (o *outbox) put(to member.NodeID, bytes int, timeout time.Duration, send func() error) error {
	ctx, cancel := context.WithTimeout(o.m.ctx, timeout)
	defer cancel()
	var before chan struct{}
	size, done := bytes+outboxEach, make(chan struct{})
	taken := o.mu.until(ctx, func() bool {
		if o.members[to] == nil {
			o.members[to] = new(backlog)
		}
		b := o.members[to]
		if b.size >= outboxBytes {
			return false
		}
		before, b.last, b.size = b.last, done, b.size+size
		return true
	})
	if !taken {
		return errBacklog
	}
	go func() {
		defer o.end(to, size, done)
		if before != nil {
			closesWithin(before, outboxLead)
		}
		o.m.warnOf(send(), "message lost", "peer", to)
	}()
	return nil
}

func (o *outbox) end(to member.NodeID, size int, done chan struct{}) {
	close(done)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.members[to].size -= size
	if o.members[to].size == 0 {
		delete(o.members, to)
	}
	o.mu.wake()
}

// wait returns when all messages have ended, or ctx has.
func (o *outbox) wait(ctx context.Context) {
	o.mu.until(ctx, func() bool { return len(o.members) == 0 })
}
