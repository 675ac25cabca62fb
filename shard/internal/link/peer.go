package link

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/pace"
)

// Peer is the link to another member, for as long as that is reachable without a break.
type Peer struct {
	ID  member.NodeID
	Run uint64
	// Abandoned is kept by package call.
	Abandoned Abandoned

	endpoint *Endpoint
	ctx      context.Context // ends when the member is no longer reachable
	cancel   context.CancelFunc
	bundler  bundler
	copies   copies

	route   atomic.Pointer[route]
	routing sync.Mutex    // held while the route is replaced
	doubts  chan struct{} // signals that the route may not work
	late    atomic.Int64  // the requests that have been in flight for longer than headStart

	session atomic.Pointer[session] // nil while there is none
	offered chan *session           // that the peer has opened

	hasRefused atomic.Bool // see [Peer.HasRefused]

	source  atomic.Pointer[Source]
	due     chan struct{} // signals changes while there is no session
	pumping sync.Mutex    // held while a batch is taken from the source, so that batches leave in their order
	asking  bool          // a batch is under way as a request; guarded by pumping
}

// Abandoned has the sizes of the unanswered writes to an owner whose callers have given up.
type Abandoned struct{ Operations, Others atomic.Int64 }

// Source has the changes for a peer.
type Source interface {
	// Next returns a batch of about limit bytes at most, if there is anything to send. If that has parts, acked is later
	// called once, with the zero value after a failure. Batches are acknowledged in their order.
	Next(limit int64) (b message.Batch, acked func(message.Ack), has bool)
	// Interrupted says that earlier batches may not have arrived.
	Interrupted()
}

// Add begins to talk to a member.
func (e *Endpoint) Add(id member.NodeID, run uint64) *Peer {
	p := &Peer{ID: id, Run: run, endpoint: e, offered: make(chan *session, 1), due: make(chan struct{}, 1)}
	p.ctx, p.cancel = context.WithCancel(e.ctx)
	p.copies.dialing = make(chan struct{}, 1)
	p.doubts = make(chan struct{}, 1)
	p.replaceRoute(nil)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.peers[run] = p
	if s := e.accepted[run]; s != nil {
		p.offer(s)
	}
	return p
}

// Connect keeps a session with the peer whenever TCP reaches it, and a route for requests, until the peer is dropped.
func (p *Peer) Connect() {
	go p.keepSession()
	go p.keepRoute()
}

// Drop ends all that is in flight to the peer.
func (p *Peer) Drop() {
	p.cancel()
	e := p.endpoint
	e.mu.Lock()
	defer e.mu.Unlock()
	delete(e.peers, p.Run)
	delete(e.accepted, p.Run)
}

// HasRefused reports whether the peer's host has refused the last connection, as it does when the process has ended.
func (p *Peer) HasRefused() bool { return p.hasRefused.Load() }

// Context ends when the peer is dropped, or the map is closed.
func (p *Peer) Context() context.Context { return p.ctx }

// Call sends a request to the peer. The request must be valid only until Call returns. With alone, it does not share a
// request of the node with other calls, which it would delay.
func (p *Peer) Call(q *message.Request, alone bool, reply message.Reply) {
	if s := p.session.Load(); s != nil && s.call(q, reply) {
		return
	}
	p.callByRequest(q.Keep(), alone || q.Op > message.Withdraw, reply)
}

// Feed makes the peer get the changes of a source, whenever [Peer.Wake] announces some.
func (p *Peer) Feed(s Source) {
	p.source.Store(&s)
	go p.pumpByRequests()
}

// Wake says that the source has something to send. It may be called under any lock.
func (p *Peer) Wake() {
	if s := p.session.Load(); s != nil {
		s.wakeWriter(&s.hasChanges)
	} else {
		pace.Wake(p.due)
	}
}

// nextBatch returns the next batch for a session, or for a request if that is nil. Only the way in use gets any.
func (p *Peer) nextBatch(s *session, limit int64) (b message.Batch, acked func(message.Ack), has bool) {
	p.pumping.Lock()
	defer p.pumping.Unlock()
	source := p.source.Load()
	if source == nil || p.asking || p.session.Load() != s {
		return b, nil, false
	}
	b, acked, has = (*source).Next(limit)
	p.asking = has && s == nil
	return b, acked, has
}

func (p *Peer) noteInterruption() {
	if source := p.source.Load(); source != nil {
		(*source).Interrupted()
	}
}

const (
	// dialPatience is how long a member waits for a peer whose turn it is to dial. Its own attempt may get through where theirs does not.
	dialPatience = time.Second
	// redialMax is the longest pause between attempts to reach a peer over TCP.
	redialMax = 30 * time.Second
)

// offer hands over a session that the peer has opened. The caller holds the endpoint's mu.
func (p *Peer) offer(s *session) {
	select {
	case <-p.offered:
	default:
	}
	p.offered <- s
}

// keepSession gives the peer a session whenever it can, until the peer is dropped. The run with the lower number dials first,
// so that a pair usually shares one.
func (p *Peer) keepSession() {
	e := p.endpoint
	first := time.Duration(0)
	if e.server != nil && e.run > p.Run {
		first = dialPatience
	}
	for pause := first; p.ctx.Err() == nil; {
		if s := p.nextSession(pause); s != nil {
			p.use(s)
			pause = first
		}
		pause = min(max(2*pause, 10*time.Millisecond), redialMax)
	}
}

// nextSession waits for a session of the peer, and dials after a pause. It returns nil if that fails.
func (p *Peer) nextSession(pause time.Duration) *session {
	if len(p.offered) > 0 {
		pause = dialPatience
	}
	select {
	case s := <-p.offered:
		return s
	case <-p.ctx.Done():
		return nil
	case <-time.After(pause):
	}
	conn, err := p.endpoint.dial(p, forSession)
	if err != nil {
		return nil
	}
	s := newSession(p.endpoint, conn, p.Run)
	go s.run()
	return s
}

// use sends calls and changes over a session, until it ends.
func (p *Peer) use(s *session) {
	s.peer.Store(p)
	p.session.Store(s)
	s.wakeWriter(&s.hasChanges)
	select {
	case <-s.ended:
	case <-p.ctx.Done():
	}
	s.close()
	<-s.ended
	p.session.Store(nil)
	p.noteInterruption()
	p.Wake()
}

// pumpByRequests sends the changes while there is no session. One batch is in flight at a time, which keeps the changes in
// order, and makes batches grow with the load.
func (p *Peer) pumpByRequests() {
	for p.ctx.Err() == nil {
		b, acked, has := p.nextBatch(nil, batchBytes)
		if !has {
			select {
			case <-p.due:
			case <-p.ctx.Done():
			}
			continue
		}
		ack, err := p.sendBatch(b)
		if err != nil {
			sleep.For(p.ctx, pace.PauseMin)
			p.noteInterruption()
		}
		if len(b.Parts) > 0 {
			acked(ack)
		}
		p.pumping.Lock()
		p.asking = false
		p.pumping.Unlock()
		p.Wake()
	}
}
