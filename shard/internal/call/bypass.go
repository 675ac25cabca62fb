package call

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/pace"
	"github.com/hearsay-gossip/hearsay/shard/internal/roster"
)

// If a cache cannot answer a read, a caller that has Load runs it, and stores nothing.
//
// A late response does not show that, since the owner may be loading the key from a slow source. A caller that has waited for some time
// therefore starts a probe of the shard, which is a read that loads nothing. The cache cannot answer if the owner has answered nothing at
// all for a second, or if the probe too is unanswered at the end of that second. That is so while the owner waits for other members, to claim
// the shard or to commit a change. A probe outlasts its caller, so this also works if all callers have deadlines of less than a second. It
// goes on until the shard can be read again, and no read waits meanwhile.

const (
	// ownerPatience is how long a read waits for a cache that does not work. It exceeds the round trip between regions, with a retransmission.
	ownerPatience = time.Second
	// probeAfter is how long a read waits before it starts a probe, and between its looks at the result.
	probeAfter = ownerPatience / 2
)

var errCannotAnswer = errors.New("the cache cannot answer")

// fallback says what a call does if a cache cannot answer it.
type fallback uint8

const (
	waitForOwner fallback = iota
	bypassCache
)

func (c *Caller) fallbackOfReads() fallback {
	if c.Load != nil {
		return bypassCache
	}
	return waitForOwner
}

// cannotAnswer reports whether a read should bypass the cache.
func (c *Caller) cannotAnswer(get *message.Request, now time.Duration) bool {
	view := c.Roster.View()
	if !view.IsCache {
		return false
	}
	if c.deferred.holdsBack(get) {
		return true
	}
	run, since := view.Owner(get.Shard), now-ownerPatience
	if run == 0 {
		return since >= 0 // a map that has just been opened is about to find its owners
	}
	doubted := time.Duration(c.shards[get.Shard].doubted.Load())
	if doubted != 0 && doubted <= since {
		return true
	}
	if owner := view.Peers[run]; owner == nil || !owner.SeemsDown(since) {
		return false
	}
	c.doubt(get, now) // so that the owner's return is noticed
	return true
}

// doubt starts the probe of a shard, unless that is running. A read that began at some time has not been answered.
func (c *Caller) doubt(get *message.Request, began time.Duration) {
	doubted := &c.shards[get.Shard].doubted
	if !c.Roster.View().IsCache || doubted.Load() != 0 {
		return
	}
	since := max(began, c.now()-probeAfter, 1) // until then, the owner may have been loading the key
	if !doubted.CompareAndSwap(0, int64(since)) {
		return
	}
	// A watch for a version that the key does not have is answered like a Get, but counts neither as a hit nor as a miss.
	q := &message.Request{Op: message.Watch, Key: get.Key, Shard: get.Shard, Version: message.UnstoredTag()}
	go func() {
		defer doubted.Store(0)
		var pause pace.Backoff
		for !c.probe(q, max(since, c.now()-probeAfter)) {
			pause.Wait(c.ctx, nil)
		}
	}()
}

// probe makes one attempt of a probe, and reports whether that is over.
func (c *Caller) probe(q *message.Request, since time.Duration) (isOver bool) {
	view := c.Roster.View()
	run := view.Owner(q.Shard)
	if run == 0 || c.ctx.Err() != nil {
		return true
	}
	owner := view.Peers[run]
	if owner != nil {
		owner.Expect(since)
	}
	r, _ := c.attempt(c.ctx, owner, q, message.CallTimeout, true)
	return isFinal(&r)
}

// attemptRead is [Caller.attempt] for a request with reads that may bypass the cache, which began at some time. It gives up as soon as the
// cache cannot answer one of them.
func (c *Caller) attemptRead(
	ctx context.Context, owner *roster.Peer, q *message.Request, isRetry bool, began time.Duration, reads ...*message.Request,
) (message.Response, *pending) {
	r, p := c.attempt(ctx, owner, q, probeAfter, isRetry)
	for p != nil {
		now := c.now()
		isOver := ctx.Err() != nil || c.ctx.Err() != nil || now-began >= message.CallTimeout
		for _, get := range reads {
			c.doubt(get, began)
			isOver = isOver || c.cannotAnswer(get, now)
		}
		if isOver {
			break
		}
		if r, isAnswered := p.wait(ctx, c.ctx.Done(), probeAfter); isAnswered {
			return r, nil
		}
	}
	return r, p
}

// bypasses are the loads of one key that bypass the cache. The shard's mu guards them.
//
// No owner tells this member of invalidations, so a caller must not join a load that has begun before it came. All that come
// during one load share the next.
type bypasses struct{ running, next *sharedLoad }

type sharedLoad struct {
	callers int
	fetch   *Fetch
	fill    atomic.Pointer[message.Request] // the result; it stays nil if Load has outlasted its context
	done    chan struct{}
}

// bypass loads the key of a Get at this member.
func (c *Caller) bypass(ctx context.Context, get *message.Request) (message.Response, error) {
	s := &c.shards[get.Shard]
	s.mu.Lock()
	b := s.bypasses[get.Key]
	if b == nil {
		if s.bypasses == nil {
			s.bypasses = map[string]*bypasses{}
		}
		b = new(bypasses)
		s.bypasses[get.Key] = b
	}
	if b.next == nil {
		b.next = &sharedLoad{done: make(chan struct{})}
	}
	load := b.next
	load.callers++
	if b.running == nil {
		c.beginNext(b, get)
	}
	s.mu.Unlock()

	select {
	case <-load.done:
	case <-ctx.Done():
		s.mu.Lock()
		defer s.mu.Unlock()
		load.callers--
		if load.callers == 0 && load.fetch != nil {
			load.fetch.Cancel()
		}
		return message.Response{}, ctx.Err()
	}
	fill := load.fill.Load()
	switch {
	case c.ctx.Err() != nil:
		return message.Response{}, ErrClosed
	case fill == nil:
		return message.Response{}, fmt.Errorf("%w: Load has not returned for %v", ErrUnavailable, message.CallTimeout)
	}
	r := message.Unstored(fill)
	return r, errorOf(&r)
}

// beginNext begins the next load of a key, if anybody waits for it. The caller holds the shard's mu.
func (c *Caller) beginNext(b *bypasses, get *message.Request) {
	s, load := &c.shards[get.Shard], b.next
	if load == nil || load.callers == 0 {
		delete(s.bypasses, get.Key)
		return
	}
	b.running, b.next = load, nil
	load.fetch = c.Fetch(get, 0, load.fill.Store)
	context.AfterFunc(load.fetch.ctx, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		c.beginNext(b, get)
		close(load.done)
	})
}
