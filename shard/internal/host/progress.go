package host

import (
	"sync"
	"sync/atomic"
)

// progress follows one member's disk, which may be this member's own. The disk gives out tickets in the order of its queue, and
// says up to which one it has saved all.
type progress struct {
	saved atomic.Uint64

	mu      sync.Mutex
	pending []*saving // that have marks
}

// saving is how far one disk has one shard. The shard's lock guards it.
type saving struct {
	shard *shard
	saved position
	// marks are the next positions. A third replaces the second, which one sync mostly saves with it, so a disk that hangs takes no memory.
	marks    [2]mark
	count    int
	isListed bool // in pending
}

type mark struct {
	ticket uint64
	at     position
}

// expect notes that a disk has a shard up to a position once it has saved a ticket. The caller holds the shard's lock.
func (p *progress) expect(s *saving, ticket uint64, at position) {
	s.count = min(s.count+1, len(s.marks))
	s.marks[s.count-1] = mark{ticket, at}
	p.track(s)
}

// track passes the marks that are saved. It lists the shard before it looks, so that it misses no call of advance.
func (p *progress) track(s *saving) {
	for {
		for s.count > 0 && s.marks[0].ticket <= p.saved.Load() {
			s.saved, s.marks[0] = max(s.saved, s.marks[0].at), s.marks[1]
			s.count--
		}
		if s.count == 0 || s.isListed {
			return
		}
		s.isListed = true
		p.mu.Lock()
		p.pending = append(p.pending, s)
		p.mu.Unlock()
	}
}

// advance notes that the disk has saved all up to a ticket, and answers the calls that have waited for that.
func (p *progress) advance(ticket uint64) {
	p.mu.Lock()
	p.saved.Store(max(p.saved.Load(), ticket))
	pending := p.pending
	p.pending = nil
	p.mu.Unlock()
	for _, s := range pending {
		s.shard.mu.Lock()
		s.isListed = false
		p.track(s)
		if l := s.shard.lead; l != nil && !l.isWaiting {
			l.advance()
		}
		s.shard.mu.Unlock()
	}
}
