// Package call is the caller's side of a map. It finds the owner of a key, and retries until an owner has answered, in a way that
// applies no write twice. Members that hold shards and members that hold nothing use it alike. It deals in encoded values.
package call

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/shard/internal/link"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/pace"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
	"github.com/hearsay-gossip/hearsay/shard/internal/roster"
)

// Holder is the caller's own share of the map.
type Holder interface {
	// Serve executes a call for a shard that this member owns. The request is valid only until it returns.
	Serve(q *message.Request, reply message.Reply)
	// Standing returns the term that this member has promised for a shard, and whether it follows the shard in that term.
	Standing(shard int) (promised message.Term, follows bool)
	// Await passes a response on once this member's copy has its change in a term, and replies Interrupted if it will not get that.
	Await(shard int, t message.Term, r message.Response, reply message.Reply)
	// Peek returns a key's record in this member's copy, if that is complete and gets all changes. It may be outdated, or may not last.
	Peek(shard int, key string) (r replica.Record, has bool)
	// WaitsFor returns why the member has not joined the map, or nil.
	WaitsFor() error
}

// Load fetches the value of a missing key.
type Load func(ctx context.Context, key string) (value []byte, found bool, err error)

// Config is what a caller is made of.
type Config struct {
	Node   *hearsay.Node
	Roster *roster.Roster
	Holder Holder        // nil for a member that holds nothing
	Merge  message.Merge // for owners that have none; may be nil
	Load   Load          // likewise
	TTL    time.Duration // that the owners presumably apply
	Room   func() int64  // returns the present memory limit of the map at this member
	// NearTTL is how long a cache may repeat what it has read; 0 for not at all.
	NearTTL time.Duration
}

// Caller makes the calls of one member. It is safe for concurrent use. An error wraps [ErrUncertain] if a write may have taken effect.
type Caller struct {
	Config
	counts
	ctx    context.Context // ends when the map is closed
	shards []shard
	spare  sync.Pool // of *pending

	mirrors  mirrors
	loader   loader
	deferred deferredDeletions
	near     *nearCache // nil without a NearTTL

	abandoned link.Abandoned // at this member; see [Caller.abandonedAt]

	writing  atomic.Int64 // calls that have a client session, and loads for other owners
	isEnding atomic.Bool  // no further write begins
	idle     pace.Signal  // that writing has fallen to 0 since

	lending    context.Context // ends when the loads for other owners are to be given back, and the deferred deletions given up
	endLending context.CancelFunc
}

// shard is what a caller remembers of one shard.
type shard struct {
	mu       sync.Mutex
	sessions []session      // that are not in use
	seen     replica.Vector // the newest state on which a response has rested
	updates  map[string]*updates
	feeds    map[string]*feed
	bypasses map[string]*bypasses
	doubted  atomic.Int64 // since when reads have been unanswered, while a probe runs; otherwise 0

	abandoned map[string]int64 // the size of the abandoned writes of each key that are unanswered
}

// session is a client session, which numbers writes to one shard that follow one another. A member has as many sessions for a shard as
// it has had concurrent writes to it.
//
// A session is used again only if each attempt of its last write has had a definite response. After any other attempt, the write may
// still arrive, or may have reached two owners. Both must then keep the deduplication record by which a join recognizes the write.
type session struct{ id, seq uint64 }

func sessionOf(q *message.Request) session { return session{q.Session, q.Seq} }

// holderPatience is how long a member that holds nothing waits for a first holder, whose status may be on its way.
const holderPatience = 3 * time.Second

var errNoHolder = fmt.Errorf("%w: no member holds the map", ErrUnavailable)

// New returns a caller that works until ctx ends.
func New(ctx context.Context, cfg Config) *Caller {
	c := &Caller{Config: cfg, counts: counts{origin: time.Now()}, ctx: ctx, shards: make([]shard, len(cfg.Roster.View().Homes))}
	c.lending, c.endLending = context.WithCancel(ctx)
	if cfg.NearTTL > 0 {
		c.near = newNearCache(cfg.NearTTL, cfg.Room)
		go c.reportNearReads()
	}
	return c
}

// Drain refuses further writes, and waits for those in progress until ctx ends. It cancels the loads for other owners, and
// tells those, so that their other callers need not wait.
func (c *Caller) Drain(ctx context.Context) {
	c.isEnding.Store(true)
	c.endLending()
	c.idle.Await(ctx, c.ctx.Done(), func() bool { return c.writing.Load() == 0 })
}

// request returns a request for a key.
func (c *Caller) request(op message.Op, key string) message.Request {
	return message.Request{Op: op, Key: key, Shard: place.ShardOf(key, len(c.shards))}
}

// Put sets the value of a key, and returns the dot of that.
func (c *Caller) Put(ctx context.Context, key string, value []byte, expiry message.Expiry) (_ replica.Dot, err error) {
	q := new(c.request(message.Put, key))
	defer c.count(putCall, q.Shard, c.now(), &err)
	q.Value, q.Expiry = value, expiry
	r, err := c.do(ctx, q)
	return r.Dot, err
}

// Delete removes a key.
func (c *Caller) Delete(ctx context.Context, key string) (err error) {
	q := new(c.request(message.Delete, key))
	defer c.count(deleteCall, q.Shard, c.now(), &err)
	return c.invalidate(ctx, target{key: key}, func(ctx context.Context) error {
		_, err := c.do(ctx, q)
		return err
	})
}

// Run has the owner of a key run an operation, and returns its result. ran is false if the owner lacks the operation, and no other has run it.
func (c *Caller) Run(ctx context.Context, key, name string, argument []byte, expiry message.Expiry) (result string, ran bool, err error) {
	q := new(c.request(message.Run, key))
	q.Name, q.Value, q.Expiry, q.Flags = name, argument, expiry, c.loadFlags()
	began := c.now()
	r, err := c.do(ctx, q)
	if errors.Is(err, errNoOperation) && !errors.Is(err, ErrUncertain) {
		return "", false, nil
	}
	c.count(opCall, q.Shard, began, &err)
	return r.Value, true, err
}

func checkSize(key string, value []byte) error {
	if len(key) > message.KeyMax || len(value) > message.ValueMax {
		return fmt.Errorf("%w: %d and %d bytes, want at most %d and %d", ErrTooLarge, len(key), len(value), message.KeyMax, message.ValueMax)
	}
	return nil
}

// do has the owner of a shard execute a request.
func (c *Caller) do(ctx context.Context, q *message.Request) (message.Response, error) {
	r, uncertain, err := c.try(ctx, q)
	return r, Uncertain(err, uncertain)
}

// try is [Caller.do], and also reports whether an attempt before the last one may have taken effect.
func (c *Caller) try(ctx context.Context, q *message.Request) (r message.Response, uncertain bool, err error) {
	return c.tryWith(ctx, q, waitForOwner)
}

// tryWith is [Caller.try] with a choice of what to do if a cache cannot answer.
func (c *Caller) tryWith(ctx context.Context, q *message.Request, fallback fallback) (r message.Response, uncertain bool, err error) {
	if err := checkSize(q.Key, q.Value); err != nil {
		return r, false, err
	}
	s := &c.shards[q.Shard]
	if q.Op.Writes() {
		c.writing.Add(1)
		defer c.endWrite()
		if c.isEnding.Load() {
			return r, false, ErrClosed
		}
		s.beginWrite(q)
		defer c.near.drop(q.Key)
		if view := c.Roster.View(); view.IsCache && takesSpans(view, view.Owner(q.Shard)) {
			q.Flags |= message.TakesUnconfirmed
		}
	}
	r, uncertain, err = c.retry(ctx, q, fallback)
	s.end(q, &r, uncertain)
	isDeletion := q.Op == message.Delete || (q.Op == message.Swap && q.Flags&message.Removes != 0)
	if isDeletion && err == nil && c.isOutnumbered() { // the owner does not say so for a retry, or if it runs release 0.12
		err = errUnconfirmed
	}
	return r, uncertain, err
}

// end notes the final response to a request, and frees the client session of a write whose attempts have all been answered.
func (s *shard) end(q *message.Request, r *message.Response, uncertain bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if q.Op.Writes() && !uncertain {
		s.sessions = append(s.sessions, sessionOf(q))
	}
	if r.Forgets {
		maps.DeleteFunc(s.seen, func(writer, n uint64) bool { return q.Seen[writer] == n })
	}
	s.see(r.Dot)
}

// see notes that a response has rested on a change. The caller holds mu.
func (s *shard) see(d replica.Dot) {
	if s.seen.Has(d) {
		return
	}
	if s.seen == nil {
		s.seen = replica.Vector{}
	}
	s.seen[d.Writer] = d.N
}

func (c *Caller) endWrite() {
	if c.writing.Add(-1) == 0 && c.isEnding.Load() {
		c.idle.Notify()
	}
}

// beginWrite gives a request its client session, and what else the owner needs to judge it.
func (s *shard) beginWrite(q *message.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var l session
	if last := len(s.sessions) - 1; last >= 0 {
		l, s.sessions = s.sessions[last], s.sessions[:last]
	} else {
		l.id = roster.RandomID()
	}
	q.Session, q.Seq = l.id, l.seq+1
	if q.Op == message.Delete || q.Op == message.Run || q.Flags&message.Removes != 0 {
		q.Seen = maps.Clone(s.seen)
	}
}

// retry sends a request until an owner has answered it for good.
func (c *Caller) retry(ctx context.Context, q *message.Request, fallback fallback) (_ message.Response, uncertain bool, _ error) {
	began := time.Now()
	var pause pace.Backoff
	var owner *roster.Peer
	loads := 0
	for waited := time.Duration(0); ; waited = time.Since(began) {
		view := c.Roster.View()
		isUnheld := c.Holder == nil && !view.Any(place.Between(place.Greeting, place.Leaving))
		var err error
		switch {
		case c.ctx.Err() != nil:
			return message.Response{}, uncertain, ErrClosed
		case isUnheld && ctx.Err() != nil:
			err = fmt.Errorf("%w: %w", errNoHolder, ctx.Err())
		case isUnheld && waited >= holderPatience && c.Node.Ready() == nil:
			err = errNoHolder
		case ctx.Err() != nil:
			err = ctx.Err()
		case waited >= message.CallTimeout:
			err = errNoAnswerFor(message.CallTimeout)
		case fallback == bypassCache && c.cannotAnswer(q, began.Sub(c.origin)+waited):
			return message.Response{}, false, errCannotAnswer
		}
		if err != nil {
			return message.Response{}, uncertain, c.blame(owner, err)
		}
		if q.Op == message.Run {
			q.Patience = patienceOf(ctx)
		}
		if q.Op.Spans() && !c.aim(view, q) {
			return message.Response{}, uncertain, errRegroup
		}
		owner = view.Peers[view.Owner(q.Shard)]
		var r message.Response
		var unanswered *pending
		if fallback == bypassCache {
			r, unanswered = c.attemptRead(ctx, owner, q, pause > 0, began.Sub(c.origin), q)
		} else {
			r, unanswered = c.attempt(ctx, owner, q, message.CallTimeout-waited, pause > 0)
		}
		if unanswered != nil { // the call has run out of time or bypasses the cache, so the next pass ends it
			c.leave(unanswered, view, q, uncertain)
			uncertain = uncertain || q.Op.Writes()
			continue
		}
		if r.Status == message.Conflict && uncertain && q.Op == message.Swap {
			// An earlier owner may have applied the swap, which Update is about to replace.
			q.Op, q.Seq, q.Value, q.Flags, q.Expiry = message.Withdraw, q.Seq|replica.Withdrawn, nil, 0, 0
			continue
		}
		if isFinal(&r) {
			if q.Op == message.Withdraw {
				r.Status = message.Conflict
			}
			return r, uncertain, errorOf(&r)
		}
		if q.Op == message.Watch { // its retry might wait for a change, or for an owner, and the feed must know which
			return r, false, errNoAnswer
		}
		uncertain = uncertain || (r.Status == message.Interrupted && q.Op.Writes())
		if fallback == bypassCache {
			c.doubt(q, began.Sub(c.origin))
		}
		if r.Status == message.MustLoad {
			loads++
			if err := c.loadForWrite(ctx, q, loads); err != nil {
				return message.Response{}, uncertain, err
			}
			continue
		}
		pause.Wait(ctx, c.ctx.Done())
	}
}

// leave sees to an attempt for which its caller no longer waits. view is the one by which it was sent.
func (c *Caller) leave(p *pending, view *roster.View, q *message.Request, wasUncertain bool) {
	if q.Op.Writes() {
		c.abandon(p, view.Peers[view.Owner(q.Shard)], q, wasUncertain)
	} else if q.Op == message.Get {
		c.giveUp(view, q)
	}
}

// isFinal reports whether a response ends its call. Otherwise the caller tries again.
func isFinal(r *message.Response) bool {
	return r.Status != message.Moved && r.Status != message.Interrupted && r.Status != message.MustLoad
}

func patienceOf(ctx context.Context) time.Duration {
	if deadline, has := ctx.Deadline(); has {
		return max(time.Until(deadline), 1)
	}
	return 0
}

// blame adds what a call has waited for to its error.
func (c *Caller) blame(owner *roster.Peer, err error) error {
	if owner != nil {
		m, _ := c.Node.LookupID(owner.ID)
		return fmt.Errorf("owner %q: %w", m.Name, err)
	}
	reason := c.Node.Ready()
	if c.Holder != nil {
		reason = c.Holder.WaitsFor()
	}
	if reason == nil {
		return err
	}
	return fmt.Errorf("%w: %w", reason, err)
}

// pending is an attempt that waits for its response. Those that have got it are used again.
type pending struct {
	answered chan message.Response
	timer    *time.Timer
	reply    message.Reply
	owner    *roster.Peer // nil for this member
	// request is a copy for this member's own share. A pointer that passed the interface would move each request to the heap.
	request message.Request

	holder Holder // of an attempt whose caller follows the shard, with that shard and its term
	shard  int
	term   message.Term
}

func newPending() *pending {
	p := &pending{answered: make(chan message.Response, 1)}
	finish := func(r message.Response) { p.answered <- r }
	p.reply = func(r message.Response) {
		if p.owner != nil && r.Status != message.Interrupted {
			p.owner.NoteResponse()
		}
		if p.owner != nil && r.Status == message.OK && p.owner.HasRefused() {
			p.owner.IgnoreRefusals()
		}
		if r.Awaits && p.holder != nil {
			p.holder.Await(p.shard, p.term, r, finish)
		} else {
			finish(r)
		}
	}
	return p
}

// attempt makes one attempt at a call. owner is nil if the owner is this member, or if there is none. If the time runs out
// first, it also returns the attempt, which may still get its response.
func (c *Caller) attempt(ctx context.Context, owner *roster.Peer, q *message.Request, timeout time.Duration, isRetry bool) (message.Response, *pending) {
	if c.deferred.holdsBack(q) || (q.Op.Writes() && c.mustHoldBack(owner, q)) {
		return message.Response{Status: message.Moved}, nil
	}
	p, _ := c.spare.Get().(*pending)
	if p == nil {
		p = newPending()
	}
	p.owner, p.holder, q.Follower = owner, nil, 0
	if c.Holder != nil && owner != nil {
		var follows bool
		if q.Promised, follows = c.Holder.Standing(q.Shard); follows && !isRetry {
			q.Follower = c.Roster.View().Self.Run
			p.holder, p.shard, p.term = c.Holder, q.Shard, q.Promised
		}
	}
	switch {
	case owner != nil:
		owner.Call(q, isRetry, p.reply)
	case c.Holder != nil:
		p.request = *q
		c.Holder.Serve(&p.request, p.reply)
		p.request = message.Request{}
	default:
		return message.Response{Status: message.Moved}, nil
	}
	r, isAnswered := p.wait(ctx, c.ctx.Done(), timeout)
	if !isAnswered {
		return r, p
	}
	c.spare.Put(p)
	return r, nil
}

func (p *pending) wait(ctx context.Context, closed <-chan struct{}, timeout time.Duration) (_ message.Response, isAnswered bool) {
	if len(p.answered) > 0 { // even if ctx has ended
		return <-p.answered, true
	}
	if p.timer == nil {
		p.timer = time.NewTimer(timeout)
	} else {
		p.timer.Reset(timeout)
	}
	defer p.timer.Stop()
	select {
	case r := <-p.answered:
		return r, true
	case <-ctx.Done():
	case <-closed:
	case <-p.timer.C:
	}
	return message.Response{Status: message.Interrupted}, false
}
