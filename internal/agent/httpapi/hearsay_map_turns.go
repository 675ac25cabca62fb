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

// yielding returns a writer for a response that has a turn, waits long for its reader, and can be continued by another request. While
// other requests wait for a turn, its write fails if the reader has stalled.
func (t turns) yielding(w http.ResponseWriter) http.ResponseWriter {
	return &yieldingWriter{w, t.blocked}
}

// stallMin is how long a write must have waited for its reader before it gives way. It leaves time within mapPatience to use the turn.
const stallMin = mapPatience / 2

// blockedWrites has the writes in progress of the responses that yield their turns.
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

type yieldingWriter struct {
	http.ResponseWriter
	blocked *blockedWrites
}

// Write implements http.ResponseWriter.
func (w *yieldingWriter) Write(b []byte) (int, error) {
	all := w.blocked
	all.mu.Lock()
	all.since[w] = time.Now()
	all.mu.Unlock()
	n, err := w.ResponseWriter.Write(b)
	all.mu.Lock()
	delete(all.since, w)
	all.mu.Unlock()
	return n, err
}

// Unwrap is for http.ResponseController.
func (w *yieldingWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
