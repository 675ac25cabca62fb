package httpapi

import (
	"net/http"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// The limits on connections allow thousands of requests at once, which is too many for those that hold much memory.
const (
	// listingsMax is how many listings, backups and beginnings of watches an agent serves at once. Each holds up to 4 MB of pages.
	listingsMax = 24
	// largeWritesMax is how many values of more than smallValueMax bytes an agent writes at once. They take up to 16 MiB.
	largeWritesMax = 64
	smallValueMax  = 32 << 10
	// batchesMax is how many requests may read several keys at once, and how many may write or delete them. Each holds some megabytes.
	batchesMax = 32
)

// turns limits how many requests of one kind run at once. The others wait in the order of their arrival.
type turns struct {
	kind    string // in the plural, for errors
	running chan struct{}
	blocked *blockedWrites
}

func newTurns(kind string, limit int) turns {
	return turns{kind, make(chan struct{}, limit), &blockedWrites{since: map[*yieldingWriter]time.Time{}}}
}

// take waits for a turn, but no longer than mapPatience. Unless it fails, the caller must call release.
func (t turns) take(r *http.Request) error {
	impatient := time.After(mapPatience)
	for {
		select {
		case t.running <- struct{}{}:
			return nil
		case <-r.Context().Done():
			return r.Context().Err()
		case <-impatient:
			return refuse(http.StatusServiceUnavailable, api.ReasonUnavailable, "the agent is busy with too many "+t.kind)
		case <-time.After(time.Second):
			t.blocked.breakOldest()
		}
	}
}

func (t turns) release() { <-t.running }

// takeYielding is take for a response that waits long for its reader, and that the reader can ask for again. While other requests wait
// for a turn, the returned writer fails if its reader has stalled. release may be called more than once.
func (t turns) takeYielding(w http.ResponseWriter, r *http.Request) (_ http.ResponseWriter, release func(), _ error) {
	if err := t.take(r); err != nil {
		return nil, nil, err
	}
	yielding := &yieldingWriter{ResponseWriter: w, blocked: t.blocked}
	return yielding, sync.OnceFunc(func() {
		t.blocked.forget(yielding)
		t.release()
	}), nil
}

// stallMin is how long a write must have waited for its reader before it gives way. It leaves time within mapPatience to use the turn.
const stallMin = mapPatience / 2

// blockedWrites has the writes in progress of the responses that have turns.
type blockedWrites struct {
	mu    sync.Mutex
	since map[*yieldingWriter]time.Time
}

// breakOldest makes the write fail that has waited longest, if that is stalled.
func (all *blockedWrites) breakOldest() {
	all.mu.Lock()
	defer all.mu.Unlock()
	var oldest *yieldingWriter
	before := time.Now().Add(-stallMin)
	for w, since := range all.since {
		if !since.After(before) {
			oldest, before = w, since
		}
	}
	if oldest != nil {
		delete(all.since, oldest)
		_ = http.NewResponseController(oldest).SetWriteDeadline(time.Unix(1, 0)) // it fails if the connection is closed
	}
}

// forget leaves a response alone from now on.
func (all *blockedWrites) forget(w *yieldingWriter) {
	all.mu.Lock()
	defer all.mu.Unlock()
	w.isForgotten = true
	delete(all.since, w)
}

// during notes a write of a response while that is in progress.
func (all *blockedWrites) during(w *yieldingWriter, write func()) {
	all.mu.Lock()
	if !w.isForgotten {
		all.since[w] = time.Now()
	}
	all.mu.Unlock()
	write()
	all.mu.Lock()
	delete(all.since, w)
	all.mu.Unlock()
}

type yieldingWriter struct {
	http.ResponseWriter
	blocked     *blockedWrites
	isForgotten bool // guarded by the mutex of blocked
}

// Write implements http.ResponseWriter.
func (w *yieldingWriter) Write(b []byte) (n int, err error) {
	w.blocked.during(w, func() { n, err = w.ResponseWriter.Write(b) })
	return n, err
}

// FlushError is for http.ResponseController.
func (w *yieldingWriter) FlushError() (err error) {
	w.blocked.during(w, func() { err = http.NewResponseController(w.ResponseWriter).Flush() })
	return err
}

// Unwrap is for http.ResponseController.
func (w *yieldingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
