package call

import (
	"sync/atomic"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/roster"
)

// A write stays in the queues to its owner and to the followers when its caller gives up. Callers that give up and try again
// would fill those queues without limit, and all later calls would be too late as well. A member therefore holds its writes to
// an owner back while too many of its abandoned ones are unanswered there. Callers that wait for their answers never cause that.
//
// Writes also pile up behind a slow operation, which must delay only its own key. So each key has a smaller limit, and counts
// for its owner only up to that. An operation may be slow for many keys, so operations are also counted apart from other writes.
const (
	// abandonedMax is the size of the abandoned writes at which an owner gets no more. A link of 10 Mbit/s carries it in a second.
	abandonedMax    = 1 << 20
	abandonedKeyMax = abandonedMax / 8
	// abandonedCost is added to the size of each write, which limits their number to about a thousand.
	abandonedCost = 1 << 10
)

// abandonedAt returns the size of the abandoned writes of a kind that an owner has not answered yet. owner is nil for this member.
func (c *Caller) abandonedAt(owner *roster.Peer, op message.Op) *atomic.Int64 {
	all := &c.abandoned
	if owner != nil {
		all = &owner.Abandoned
	}
	if op == message.Run {
		return &all.Operations
	}
	return &all.Others
}

// mustHoldBack reports whether a write must wait for the answers to abandoned ones.
func (c *Caller) mustHoldBack(owner *roster.Peer, q *message.Request) bool {
	if total := c.abandonedAt(owner, q.Op).Load(); total == 0 || total > abandonedMax {
		return total > 0
	}
	s := &c.shards[q.Shard]
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.abandoned[q.Key] >= abandonedKeyMax
}

// abandon counts a write until its response arrives. wasUncertain says that an earlier attempt may have taken effect.
//
// Otherwise a definite response frees the write's client session, as it would have done in time. Without that, each late write would
// leave a deduplication record at all members of its shard.
func (c *Caller) abandon(p *pending, owner *roster.Peer, q *message.Request, wasUncertain bool) {
	s, key, size, total := &c.shards[q.Shard], q.Key, int64(q.Size())+abandonedCost, c.abandonedAt(owner, q.Op)
	counted := min(size, max(1, abandonedKeyMax-s.addAbandoned(key, size)))
	total.Add(counted)
	used := sessionOf(q)
	go func() {
		r, _ := p.wait(c.ctx, nil, message.CallTimeout)
		if r.Status != message.Interrupted && !wasUncertain {
			s.free(used)
		}
		s.addAbandoned(key, -size)
		total.Add(-counted)
	}()
}

func (s *shard) free(used session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sessions = append(s.sessions, used)
}

// addAbandoned changes the size of a key's abandoned writes, and returns that from before.
func (s *shard) addAbandoned(key string, size int64) (before int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.abandoned == nil {
		s.abandoned = map[string]int64{}
	}
	before = s.abandoned[key]
	s.abandoned[key] = before + size
	if before+size == 0 {
		delete(s.abandoned, key)
	}
	return before
}
