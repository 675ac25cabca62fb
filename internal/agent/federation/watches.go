package federation

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"
)

const (
	// StaleMax is for how long the last response of an unreachable datacenter is given to clients that
	// accept it. An instance is a last resort for as long.
	StaleMax = 10 * time.Minute
	// followWait is the wait of the blocking query that keeps a response current, and followIdle for how
	// long that goes on after the last use.
	followWait = time.Minute
	followIdle = time.Minute
	// retryPause follows a failure. While all links are down, a retry sends nothing.
	retryPause = 500 * time.Millisecond
	// pollPause is the least time between two reads of an endpoint that does not block.
	pollPause = time.Second
	// aheadMax is how long a client waits whose index is larger than the present one, since it comes from
	// another agent.
	aheadMax = time.Second
	// watchesMax and watchesBytes bound what is kept. A watch for which clients wait is never dropped.
	watchesMax   = 8192
	watchesBytes = 64 << 20
	sweepEvery   = 10 * time.Second
)

var errWatchesFull = errors.New("too many different blocking queries for other datacenters are open")

// watches joins equal blocking queries, and keeps the last response to each read. It is safe for
// concurrent use.
//
// The index that it gives with a response is that of the next stage, unless that would not be larger
// than the one before. So indexes grow also when another gateway takes over.
type watches struct {
	ctx     context.Context
	next    doer
	source  string
	running *sync.WaitGroup

	mu    sync.Mutex
	all   map[watchKey]*watch
	bytes int
}

// watchKey is equal for reads that get the same response.
type watchKey struct{ datacenter, path, query, token string }

func (k *watchKey) size() int { return len(k.path) + len(k.query) + len(k.token) }

// watch is what is known about one read.
type watch struct {
	key       watchKey
	last      *kept     // nil before the first response
	confirmed time.Time // when the datacenter was known to answer with last
	currentAt time.Time // when its data was last current, if last is stale
	used      time.Time
	waiters   int
	changed   chan struct{} // closed and replaced at each change

	stop context.CancelFunc // ends the blocking query; nil if there is none
	live bool               // that query keeps last current
	err  error              // why it does not
}

// kept is one version of a response.
type kept struct {
	Response
	nextIndex  uint64 // as the next stage gave them
	nextSource string

	decode  sync.Once // see decoded
	value   any
	invalid error
}

func newWatches(ctx context.Context, running *sync.WaitGroup, next doer) *watches {
	ws := &watches{ctx: ctx, next: next, source: rand.Text(), running: running, all: make(map[watchKey]*watch)}
	running.Go(func() {
		for pause(ctx, sweepEvery) {
			ws.sweep()
		}
	})
	return ws
}

// do is a [doer].
func (ws *watches) do(ctx context.Context, req Request) (*Response, error) {
	if !isRead(req.Method) {
		return ws.next(ctx, req)
	}
	_, last, staleness, err := ws.read(ctx, req)
	if err != nil {
		return nil, err
	}
	resp := last.Response
	resp.Staleness = staleness
	if staleness.Age > 0 {
		resp.Header = withAge(resp.Header, staleness.Age)
	}
	return &resp, nil
}

// read returns the response to a read, with its watch and its age.
func (ws *watches) read(ctx context.Context, req Request) (w *watch, last *kept, _ Staleness, err error) {
	follow := req.Follow || req.Index != 0
	if req.Source != "" && req.Source != ws.source {
		req.Index = 0
	}
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if w, err = ws.watchOf(watchKey{req.Datacenter, req.Path, req.Query, req.Token}); err != nil {
		return nil, nil, Staleness{}, err
	}
	w.waiters++
	if follow {
		err = ws.await(ctx, w, &req)
	} else {
		err = ws.fetch(ctx, w, w.request())
	}
	w.waiters--
	w.used = time.Now()
	if err != nil && (!req.Stale || !w.hasStale()) {
		return nil, nil, Staleness{}, err
	}
	return w, w.last, w.staleness(err == nil), nil
}

func (w *watch) request() Request {
	return Request{Datacenter: w.key.datacenter, Method: http.MethodGet, Path: w.key.path, Query: w.key.query, Token: w.key.token}
}

func (w *watch) hasStale() bool {
	return w.last != nil && w.last.watchable() && time.Since(w.confirmed) < StaleMax
}

// isCurrent reports whether a read with Follow and Stale would return a response again, and how old
// that is. It counts as such a read.
func (ws *watches) isCurrent(w *watch, last *kept) (Staleness, bool) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	w.used = time.Now()
	return w.staleness(w.live), w.last == last && w.stop != nil && (w.live || w.hasStale())
}

// The methods below are called with the lock. Those that wait release it meanwhile.

// await waits until w.last answers a request that may be answered from it.
func (ws *watches) await(ctx context.Context, w *watch, req *Request) error {
	if w.stop == nil && ws.ctx.Err() == nil {
		var following context.Context
		following, w.stop = context.WithCancel(ws.ctx)
		ws.running.Go(func() { ws.follow(following, w) })
	}
	begun := time.Now()
	for {
		var over <-chan time.Time
		if w.live || w.err != nil {
			if w.err != nil && (!req.Stale || !w.hasStale()) || !w.last.watchable() || w.last.Index > req.Index {
				return w.err
			}
			wait := req.Wait
			if req.Index > w.last.Index {
				wait = min(wait, aheadMax)
			}
			if wait -= time.Since(begun); wait <= 0 {
				return w.err
			}
			over = time.After(wait)
		}
		changed := w.changed
		ws.mu.Unlock()
		select {
		case <-changed:
		case <-over:
		case <-ctx.Done():
		case <-ws.ctx.Done():
		}
		ws.mu.Lock()
		if err := errors.Join(ctx.Err(), ws.ctx.Err()); err != nil {
			return err
		}
	}
}

// fetch sends a request to the next stage, and keeps the response.
func (ws *watches) fetch(ctx context.Context, w *watch, req Request) error {
	before := w.last
	ws.mu.Unlock()
	resp, err := ws.next(ctx, req)
	ws.mu.Lock()
	if err != nil {
		return err
	}
	w.confirmed = time.Now()
	now := &kept{Response: *resp, nextIndex: resp.Index, nextSource: resp.Source}
	now.Source = ws.source
	if last := w.last; last != nil && last.watchable() && resp.watchable() {
		overtaken := last != before && resp.Index < last.nextIndex
		same := resp.Index == last.nextIndex && resp.Status == last.Status && bytes.Equal(resp.Body, last.Body) && sameButForAge(resp.Header, last.Header)
		if resp.Source == last.nextSource && (overtaken || same) {
			if same {
				w.currentAt = resp.currentAt(w.confirmed)
			}
			return nil
		}
		now.Index = max(resp.Index, last.Index+1)
	}
	if ws.all[w.key] == w {
		ws.bytes += len(now.Body) - w.bodySize()
	}
	w.last, w.currentAt = now, resp.currentAt(w.confirmed)
	w.wake()
	if !now.watchable() { // as when the token was revoked; the next client asks again
		ws.drop(w)
		w.live, w.err = true, nil
	} else if ws.bytes > watchesBytes {
		ws.makeRoom()
	}
	return nil
}

// follow keeps a watch current until ctx ends. It takes the lock itself.
func (ws *watches) follow(ctx context.Context, w *watch) {
	for rest := time.Duration(0); pause(ctx, rest); {
		ws.mu.Lock()
		req, begun := w.request(), time.Now()
		req.Follow = true
		if w.live {
			req.wasStale = w.last.isStale()
			req.Index, req.Source, req.Wait = w.last.nextIndex, w.last.nextSource, followWait
		}
		err := ws.fetch(ctx, w, req)
		if rest = 0; ctx.Err() == nil {
			w.setState(err == nil, err)
		}
		if err != nil {
			rest = retryPause
		} else if w.last.nextIndex == req.Index && w.last.nextSource == req.Source {
			rest = pollPause - time.Since(begun)
		}
		ws.mu.Unlock()
	}
}

func (w *watch) setState(live bool, err error) {
	// A link may have been silent for this long when that is noticed.
	if heard := time.Now().Add(-probeEvery - probeTimeout); w.live && heard.After(w.confirmed) {
		w.confirmed = heard
	}
	if live != w.live || err != nil {
		w.wake()
	}
	w.live, w.err = live, err
}

func (w *watch) wake() {
	close(w.changed)
	w.changed = make(chan struct{})
}

func (w *watch) bodySize() int {
	if w.last == nil {
		return 0
	}
	return len(w.last.Body)
}

func (w *watch) endFollowing() {
	if w.stop != nil {
		w.stop()
		w.stop = nil
		w.setState(false, nil)
	}
}

func (ws *watches) watchOf(key watchKey) (*watch, error) {
	if w := ws.all[key]; w != nil {
		return w, nil
	}
	if len(ws.all) >= watchesMax || ws.bytes > watchesBytes {
		if ws.makeRoom(); len(ws.all) >= watchesMax {
			return nil, errWatchesFull
		}
	}
	w := &watch{key: key, changed: make(chan struct{})}
	ws.all[key] = w
	ws.bytes += key.size()
	return w, nil
}

// makeRoom drops the watches that were used longest ago, until a quarter of the room is free.
func (ws *watches) makeRoom() {
	idle := slices.DeleteFunc(slices.Collect(maps.Values(ws.all)), func(w *watch) bool { return w.waiters > 0 })
	slices.SortFunc(idle, func(a, b *watch) int { return a.used.Compare(b.used) })
	for _, w := range idle {
		if len(ws.all) <= watchesMax/4*3 && ws.bytes <= watchesBytes/4*3 {
			break
		}
		ws.drop(w)
	}
}

func (ws *watches) drop(w *watch) {
	w.endFollowing()
	if ws.all[w.key] == w {
		delete(ws.all, w.key)
		ws.bytes -= w.key.size() + w.bodySize()
	}
}

// sweep ends the blocking queries that nobody uses, and drops responses that are too old to be given.
// It takes the lock itself.
func (ws *watches) sweep() {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for _, w := range ws.all {
		if w.waiters == 0 && time.Since(w.used) >= followIdle {
			if w.endFollowing(); !w.hasStale() {
				ws.drop(w)
			}
		}
	}
}
