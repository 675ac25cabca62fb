// Package logtail lets readers follow the log of a program while they are connected, and keeps its
// last lines.
//
// [New] wraps the handler of a logger. Records go to that handler as before. Each follower gets the
// records of its own level, even if they are too detailed for the log.
package logtail

import (
	"context"
	"log/slog"
	"math"
	"slices"
	"sync"
	"sync/atomic"
)

// queueMax is how many lines a follower may be behind. It loses further ones, since a slow reader
// must not hold up the program.
const queueMax = 1024

// Tail gives the records of a logger to followers.
type Tail struct {
	least atomic.Int64 // the least level that a follower wants
	mu    sync.RWMutex
	all   map[*Follower]bool

	recent recent
}

// New returns a handler that passes records on to another one, and the tail to follow them.
func New(next slog.Handler) (slog.Handler, *Tail) {
	t := &Tail{all: make(map[*Follower]bool)}
	t.least.Store(math.MaxInt64)
	return slog.NewMultiHandler(&handler{tail: t}, slog.NewTextHandler(&t.recent, &slog.HandlerOptions{Level: recentLevel}), next), t
}

// Follower gets the lines of a log as they are written.
type Follower struct {
	// Lines delivers the lines, each with its newline.
	Lines <-chan []byte
	lines chan []byte
	tail  *Tail
	level slog.Level
	asked slog.Handler // writes to lines
	lost  atomic.Uint64
}

// Lost returns how many lines were lost since the last call, because the reader was slow.
func (f *Follower) Lost() uint64 { return f.lost.Swap(0) }

// Follow begins to follow records of a level and above, as JSON or as text.
func (t *Tail) Follow(level slog.Level, asJSON bool) *Follower {
	f := &Follower{lines: make(chan []byte, queueMax), tail: t, level: level}
	f.Lines = f.lines
	options := &slog.HandlerOptions{Level: level}
	if asJSON {
		f.asked = slog.NewJSONHandler(f, options)
	} else {
		f.asked = slog.NewTextHandler(f, options)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.all[f] = true
	t.settle()
	return f
}

// Stop ends the follower. It does not close Lines.
func (f *Follower) Stop() {
	f.tail.mu.Lock()
	defer f.tail.mu.Unlock()
	delete(f.tail.all, f)
	f.tail.settle()
}

func (t *Tail) settle() {
	least := int64(math.MaxInt64)
	for f := range t.all {
		least = min(least, int64(f.level))
	}
	t.least.Store(least)
}

// Write implements [io.Writer] for the handler that makes the lines.
func (f *Follower) Write(line []byte) (int, error) {
	select {
	case f.lines <- append([]byte(nil), line...):
	default: // the reader is too slow
		f.lost.Add(1)
	}
	return len(line), nil
}

// handler gives records to followers.
type handler struct {
	tail *Tail
	// with are the attributes and groups that a logger was given, in their order.
	with []func(slog.Handler) slog.Handler
}

// Enabled implements [slog.Handler].
func (h *handler) Enabled(_ context.Context, level slog.Level) bool {
	return int64(level) >= h.tail.least.Load()
}

// Handle implements [slog.Handler].
func (h *handler) Handle(ctx context.Context, r slog.Record) error {
	h.tail.mu.RLock()
	defer h.tail.mu.RUnlock()
	for f := range h.tail.all {
		if r.Level < f.level {
			continue
		}
		to := f.asked
		for _, with := range h.with {
			to = with(to)
		}
		_ = to.Handle(ctx, r.Clone()) // Write cannot fail
	}
	return nil
}

// WithAttrs implements [slog.Handler].
func (h *handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return h.and(func(to slog.Handler) slog.Handler { return to.WithAttrs(attrs) })
}

// WithGroup implements [slog.Handler].
func (h *handler) WithGroup(name string) slog.Handler {
	return h.and(func(to slog.Handler) slog.Handler { return to.WithGroup(name) })
}

func (h *handler) and(with func(slog.Handler) slog.Handler) slog.Handler {
	return &handler{tail: h.tail, with: append(slices.Clip(h.with), with)}
}
