package federation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/agent/federation/watch"
	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

// proof is a [watch.Path] that lasts until its context ends.
type proof struct {
	over context.Context
	end  context.CancelFunc
	at   atomic.Pointer[[2]time.Time]
}

func (p *proof) begin(ctx context.Context) {
	p.over, p.end = context.WithCancel(ctx)
	p.set(time.Time{}, time.Time{})
}

// Proof implements [watch.Path].
func (p *proof) Proof() (sent, proven time.Time) {
	at := p.at.Load()
	return at[0], at[1]
}

func (p *proof) set(sent, proven time.Time) { p.at.Store(&[2]time.Time{sent, proven}) }

// line is the way from this agent through one gateway of its cluster to one datacenter. Other members may
// reach a gateway that this one does not, so it has its own heartbeat. It is safe for concurrent use.
type line struct {
	f          *Federation
	gateway    *gateway
	datacenter string

	mu      sync.Mutex
	paths   [watch.Lanes]*linePath // nil while the gateway is silent
	open    int                    // calls
	used    time.Time
	heard   time.Time
	beating bool
}

type linePath struct {
	proof
	line *line
}

var errSilent = errors.New("no response")

// lineTo returns the line through a gateway.
func (f *Federation) lineTo(g *gateway, datacenter string) *line {
	l, _ := g.lines.Load(datacenter)
	if l == nil {
		l, _ = g.lines.LoadOrStore(datacenter, &line{f: f, gateway: g, datacenter: datacenter})
	}
	return l.(*line)
}

// route is the [carrier] of an agent. It repeats a read at the other gateways of the cluster if one fails,
// but never a write.
func (f *Federation) route(ctx context.Context, c *watch.Call, _ func()) (resp *Response, err error) {
	if c.Path != nil {
		return c.Path.(*linePath).ask(ctx, c.Request)
	}
	var tried []*session
	for g := f.directory.choose(c.Datacenter, nil); g != nil; g = f.directory.choose(c.Datacenter, tried) {
		tried = append(tried, g.session)
		p := f.lineTo(g, c.Datacenter).path(c.Lane)
		if p == nil {
			err = fmt.Errorf("gateway %s: %w", g.Name, errSilent)
			continue
		}
		if resp, err = p.ask(ctx, c.Request); err == nil {
			c.Path = p
			return resp, nil
		}
		err = fmt.Errorf("gateway %s: %w", g.Name, err)
		if !isRead(c.Method) {
			return nil, fmt.Errorf("%w; the write may or may not have been made", err)
		}
		if ctx.Err() != nil {
			break
		}
	}
	if err == nil {
		l, _ := f.directory.state(c.Datacenter)
		err = errors.New(cmp.Or(l.Problem, "no link is up yet"))
	}
	return nil, err
}

// path returns the path for a lane, or nil if the gateway is silent. It starts the heartbeat.
func (l *line) path(lane watch.Lane) *linePath {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.used = time.Now()
	if !l.beating && l.gateway.ctx.Err() == nil {
		l.beating = true
		l.restore()
		l.f.running.Go(l.beat)
	}
	return l.paths[lane]
}

// restore is called with the lock.
func (l *line) restore() {
	for lane, p := range l.paths {
		if p == nil {
			l.paths[lane] = &linePath{line: l}
			l.paths[lane].begin(l.gateway.ctx)
		}
	}
}

func (l *line) isSilent() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.beating && l.paths[watch.Bulk] == nil
}

func (p *linePath) ask(ctx context.Context, req Request) (*Response, error) {
	count := func(n int) {
		p.line.mu.Lock()
		defer p.line.mu.Unlock()
		p.line.open += n
	}
	count(1)
	defer count(-1)
	if !isRead(req.Method) {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeoutOf(&req)+readTimeout)
		defer cancel()
	}
	return p.line.ask(ctx, p.over, req)
}

// ask sends a request, and waits for the response until one of the contexts ends.
func (l *line) ask(ctx, over context.Context, req Request) (resp *Response, err error) {
	if over.Err() != nil {
		return nil, errSilent
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(over, cancel)()
	if own := l.f.gateway; l.gateway.Self && own != nil {
		resp, err = own.serve(ctx, req)
	} else {
		resp, err = l.f.relay.call(ctx, l.gateway.ID, req)
	}
	if err != nil && ctx.Err() != nil {
		return nil, errSilent
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil {
		l.heard = time.Now()
	}
	return resp, err
}

// beat sends heartbeats while calls are open, or a response that came this way may still be given.
func (l *line) beat() {
	for rest := time.Duration(0); sleep.For(l.gateway.ctx, rest); {
		begun := time.Now()
		ctx, cancel := context.WithTimeout(l.gateway.ctx, probeTimeout)
		resp, err := l.ask(ctx, l.gateway.ctx, Request{Datacenter: l.datacenter, Method: http.MethodGet, Path: probePath, Heartbeat: true})
		cancel()
		if err == nil {
			l.f.watches.noteRevision(l.datacenter, resp.Rights.Revision)
		}
		if !l.take(begun, resp, err) {
			return
		}
		rest = probeEvery - time.Since(begun)
	}
}

// take takes the result of a heartbeat, and reports whether more are needed.
func (l *line) take(sent time.Time, resp *Response, err error) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case err == nil && resp.Status == http.StatusOK:
		l.restore()
		for lane, p := range l.paths {
			p.set(sent, sent.Add(-resp.Lags[lane]))
		}
	case time.Since(l.heard) >= probeTimeout && l.paths[watch.Bulk] != nil: // a busy gateway may be late
		for lane, p := range l.paths {
			p.end()
			l.paths[lane] = nil
		}
	}
	l.beating = l.open > 0 || time.Since(l.used) < StaleMax
	return l.beating
}
