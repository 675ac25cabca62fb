package httpapi

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/pace"
	"github.com/hearsay-gossip/hearsay/internal/agent/maps"
	"github.com/hearsay-gossip/hearsay/shard"
	"github.com/hearsay-gossip/hearsay/typed"
)

// watch writes the entries whose keys begin with a prefix, then a line that says that they are current, and then their changes.
// It ends without a last line when the agent stops, or when the rights of the token change.
func (h *hearsayMapKeys) watch(w http.ResponseWriter, r *http.Request, m maps.Map, prefix string, keysOnly bool) error {
	if err := h.waiters.mayWait(r); err != nil {
		return err
	}
	w.Header().Set("Content-Type", jsonLines)
	w.Header().Set("X-Accel-Buffering", "no") // proxies that know it pass lines on at once
	if r.Method == http.MethodHead {
		return nil
	}
	// The present entries cost as much as a listing. An outage may last long, so it also ends the turn.
	stream, err := h.listings.takeToStream(w, r)
	if err != nil {
		return err
	}
	defer stream.release()
	h.waiters.streams.Add(1)
	defer h.waiters.streams.Add(-1)

	ctx, cancel := context.WithCancel(r.Context())
	queue := make(lineQueue, 1)
	var failure error // why the watch has ended; valid once the queue is closed
	var watcher sync.WaitGroup
	watcher.Go(func() {
		defer close(queue)
		failure = queueChanges(ctx, queue, m, prefix, keysOnly, stream.release)
	})
	hasBegun := queue.writeTo(ctx, stream)
	cancel()
	watcher.Wait()
	switch {
	case !hasBegun && failure == nil:
		return whyInterrupted(r)
	case !hasBegun:
		return failure
	case failure != nil:
		_, _ = w.Write(appendJSONLine(nil, mapRefusal(failure).Problem)) // an error means that the client is gone
	}
	return nil
}

// queueChanges adds the lines of a watch to a queue until ctx ends, or until it returns the error that has ended the watch.
// It calls listed when the present entries are complete or unavailable.
func queueChanges(ctx context.Context, queue lineQueue, m maps.Map, prefix string, keysOnly bool, listed func()) error {
	watch := m.WatchAll
	if keysOnly {
		watch = m.WatchBare
	}
	for change, err := range watch(ctx, prefix) {
		isOutage := errors.Is(err, shard.ErrUnavailable) || errors.Is(err, typed.ErrDecode)
		if err != nil && !isOutage {
			return err
		}
		lines := queue.resume()
		switch {
		case isOutage:
			listed()
			lines = appendJSONLine(lines, api.Problem{Error: err.Error(), Reason: api.ReasonUnavailable})
		case change.Kind == shard.Current:
			listed()
			lines = appendJSONLine(lines, api.MapChange{Current: true})
		default:
			lines = maps.AppendLine(lines, &change.Entry, keysOnly)
		}
		select {
		case queue <- lines:
		case <-ctx.Done():
			return nil
		}
	}
	return nil
}

// lineQueue passes lines from one goroutine to another, which writes them. It has room for one part. The lines that arise during a write
// are added to that part, so a single change goes out at once, and many share a system call.
type lineQueue chan []byte

// resume takes back the part that still waits in the queue, so that the caller can add a line. It returns nil if there is none, or if that is full.
func (q lineQueue) resume() []byte {
	select {
	case lines := <-q:
		if len(lines) < pace.PartMax {
			return lines
		}
		q <- lines
	default:
	}
	return nil
}

// writeTo writes the lines until the queue is closed, ctx ends or the client is gone. Empty lines keep the connection open.
// It reports whether the response has begun.
func (q lineQueue) writeTo(ctx context.Context, w http.ResponseWriter) (hasBegun bool) {
	control := http.NewResponseController(w)
	alive := time.NewTicker(keepAlive)
	defer alive.Stop()
	for {
		lines, isOpen := []byte("\n"), true
		select {
		case lines, isOpen = <-q:
		case <-alive.C:
		case <-ctx.Done():
		}
		if !isOpen || ctx.Err() != nil {
			return hasBegun
		}
		hasBegun = true
		if _, err := w.Write(lines); err != nil || control.Flush() != nil {
			return true
		}
	}
}
