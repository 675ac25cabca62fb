package federation

import (
	"context"
	"crypto/rand"
	"errors"
	mathrand "math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/federation/watch"
	"github.com/hearsay-gossip/hearsay/internal/agent/memory"
)

const (
	// watchesMax bounds the blocking queries of a stage in each lane, and watchesBytes the responses that it
	// keeps beyond those that clients wait for. Those that have been renumbered take two or three times their size.
	watchesMax   = 8192
	watchesBytes = 64 << 20
	// callMax is how long a call may take beyond its wait while its path makes progress.
	callMax = 5 * time.Minute
	// lagsKept spares a gateway a look at all watches for each heartbeat.
	lagsKept = 100 * time.Millisecond
)

// carrier sends a call to the next stage, and sets its path. It may call arriving when the response begins.
type carrier func(ctx context.Context, c *watch.Call, arriving func()) (*Response, error)

// stage drives a [watch.Table]. It is safe for concurrent use.
type stage struct {
	ctx     context.Context
	next    carrier
	running *sync.WaitGroup
	// view returns a text that changes with the rights of a token at this agent. It may be nil.
	view func(token string) string
	// now returns the time of the cluster, by which tokens expire.
	now    func() time.Time
	poked  chan struct{} // the table has an earlier deadline
	asking chan struct{} // bounds the questions about rights

	mu      sync.Mutex
	table   *watch.Table
	due     time.Time // when the table is ticked next; zero: never
	remotes map[string]*remoteRules
	lags    map[string]lagsAt
}

type lagsAt struct {
	lags [watch.Lanes]time.Duration
	at   time.Time
}

func newStage(ctx context.Context, running *sync.WaitGroup, next carrier) *stage {
	s := &stage{
		ctx: ctx, next: next, now: time.Now, running: running, poked: make(chan struct{}, 1), asking: make(chan struct{}, askingMax),
		remotes: make(map[string]*remoteRules), lags: make(map[string]lagsAt),
	}
	random := mathrand.New(mathrand.NewPCG(mathrand.Uint64(), 0)) //nolint:gosec // for jitter
	s.table = watch.New(watch.Config{Source: rand.Text(), Random: random, Send: s.send, Until: s.until, Max: watchesMax, Bytes: memory.CacheSize(watchesBytes)})
	running.Go(s.tick)
	return s
}

// until returns how long it is until a token expires.
func (s *stage) until(expires time.Time) time.Duration { return expires.Sub(s.now()) }

// step calls the table.
func (s *stage) step(do func(now time.Time)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do(time.Now())
	if due := s.table.Deadline(); !due.IsZero() && (s.due.IsZero() || due.Before(s.due)) {
		s.due = due
		select {
		case s.poked <- struct{}{}:
		default:
		}
	}
}

func (s *stage) tick() {
	var over <-chan time.Time
	for {
		select {
		case <-s.poked:
			s.mu.Lock()
			over = time.After(time.Until(s.due))
			s.mu.Unlock()
		case <-over:
			s.step(func(now time.Time) {
				s.due = time.Time{}
				s.table.Tick(now)
			})
		case <-s.ctx.Done():
			return
		}
	}
}

// send is [watch.Config].Send.
func (s *stage) send(c *watch.Call) {
	ctx, cancel := context.WithTimeout(s.ctx, c.Wait+callMax)
	c.Abort = cancel
	if s.ctx.Err() != nil {
		return
	}
	out := watch.Call{Request: c.Request, Path: c.Path} // the table reads its own copy meanwhile
	s.running.Go(func() {
		defer cancel()
		resp, err := s.next(ctx, &out, func() { s.step(func(time.Time) { s.table.Arriving(c) }) })
		s.step(func(now time.Time) {
			if err == nil {
				c.Path = out.Path
				s.revise(now, c.Datacenter, resp.Rights.Revision)
			}
			s.table.Answered(now, c, resp, err)
		})
	})
}

// do answers a request.
func (s *stage) do(ctx context.Context, req Request) (*Response, error) {
	switch {
	case req.Lane >= watch.Lanes:
		return nil, errors.New("the request has an unknown lane")
	case !isRead(req.Method):
		return s.next(ctx, &watch.Call{Request: req}, func() {})
	case req.Heartbeat:
		return s.heartbeat(req.Datacenter), nil
	case req.Path == probePath:
		rights, err := s.rightsOf(ctx, &req)
		return &Response{Status: http.StatusOK, Rights: rights}, err
	}
	result, _, err := s.read(ctx, req)
	if err != nil {
		return nil, err
	}
	resp := result.For(&req)
	s.mu.Lock()
	defer s.mu.Unlock()
	rules := s.rulesOf(req.Datacenter)
	if g, has := rules.grants[s.holderOf(req.Token)]; has && result.shared {
		resp.Rights = g.Rights
	}
	resp.Rights.Revision = rules.revision
	return resp, nil
}

func (s *stage) heartbeat(datacenter string) *Response {
	s.mu.Lock()
	defer s.mu.Unlock()
	now, kept := time.Now(), s.lags[datacenter]
	if now.Sub(kept.at) >= lagsKept {
		kept = lagsAt{s.table.Lags(now, datacenter), now}
		s.lags[datacenter] = kept
	}
	for lane := range kept.lags {
		kept.lags[lane] += now.Sub(kept.at)
	}
	return &Response{Status: http.StatusOK, Lags: kept.lags, Rights: watch.Rights{Revision: s.rulesOf(datacenter).revision}}
}

// await gives the table a reader, and waits until it is done.
func (s *stage) await(ctx context.Context, req *Request, key watch.Key) (result watch.Result, err error) {
	done := make(chan struct{})
	var timer *time.Timer // guarded by the lock
	r := &watch.Reader{Request: *req, Key: key}
	r.Wake = func(at time.Time) {
		if timer == nil {
			timer = time.AfterFunc(time.Until(at), func() { s.step(func(now time.Time) { s.table.Expire(now, r) }) })
		} else {
			timer.Reset(time.Until(at))
		}
	}
	r.Done = func(got watch.Result, failed error) {
		if timer != nil {
			timer.Stop()
		}
		result, err = got, failed
		close(done)
	}
	s.step(func(now time.Time) { s.table.Read(now, r) })
	select {
	case <-done:
		return result, err
	case <-ctx.Done():
	case <-s.ctx.Done():
	}
	s.step(func(now time.Time) { s.table.Cancel(now, r, errors.Join(ctx.Err(), s.ctx.Err())) })
	return result, err
}
