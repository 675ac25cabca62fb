package locks

import (
	"context"
	"encoding/json"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/sleep"
)

const (
	// watchLinger keeps a watch open for the next blocking query of the same client.
	watchLinger = 5 * time.Second
	// reopenPause is the time between the end of a watch and the next attempt.
	reopenPause = 500 * time.Millisecond
)

// watches lets all blocking queries for the same span share one watch. A watch only tells them when to read again,
// so lost events and compaction do no harm.
type watches struct {
	client *client

	mu     sync.Mutex
	bySpan map[span]*watch
}

type watch struct {
	begun  time.Time
	isOpen atomic.Bool
	next   atomic.Pointer[chan struct{}] // is closed at the next event, and when the watch opens or breaks

	// The lock of watches guards these fields.
	users     int
	idleSince time.Time
	stop      context.CancelFunc
}

func (w *watch) signal() { close(*w.next.Swap(new(make(chan struct{})))) }

// untilRecheck returns the time until the next multiple of a period. The queries of a watch thus wake together, and
// can share their read.
func (w *watch) untilRecheck(period time.Duration) time.Duration {
	return period - time.Since(w.begun)%period
}

// join returns the watch of a span. The caller must pass it to leave.
func (ws *watches) join(s span) *watch {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	w := ws.bySpan[s]
	if w == nil {
		ctx, cancel := context.WithCancel(context.Background())
		w = &watch{begun: time.Now(), stop: cancel}
		w.next.Store(new(make(chan struct{})))
		ws.bySpan[s] = w
		go ws.keepOpen(ctx, s, w)
	}
	w.users++
	return w
}

func (ws *watches) leave(w *watch) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	w.users--
	w.idleSince = time.Now()
}

// closeIdle ends the watches that nobody has used for a while.
func (ws *watches) closeIdle() {
	ws.closeIf(func(w *watch) bool { return w.users == 0 && time.Since(w.idleSince) >= watchLinger })
}

func (ws *watches) closeIf(isOver func(*watch) bool) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for s, w := range ws.bySpan {
		if isOver(w) {
			w.stop()
			delete(ws.bySpan, s)
		}
	}
}

func (ws *watches) keepOpen(ctx context.Context, s span, w *watch) {
	for ctx.Err() == nil {
		ws.client.watch(ctx, s, func() {
			w.isOpen.Store(true)
			w.signal()
		})
		if w.isOpen.Swap(false) {
			w.signal()
		}
		sleep.For(ctx, reopenPause)
	}
}

// watch calls notify when a watch has opened, and after each change. It returns when the watch breaks, or the client
// moves to another member. It drops errors, since the reads of the blocking queries meet and report them too.
func (c *client) watch(ctx context.Context, s span, notify func()) {
	m, _ := c.state()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(m.inUse, cancel)()
	token, err := c.token(ctx, m)
	if err != nil {
		return
	}
	resp, err := c.post(ctx, c.streams, m, *token, request{path: "watch", body: object{"create_request": c.at(s, object{})}})
	if err != nil {
		return
	}
	defer resp.Body.Close()
	for events := json.NewDecoder(resp.Body); ; notify() {
		var r response
		if events.Decode(&r) != nil || r.Result == nil || r.Result.Canceled {
			return
		}
	}
}
