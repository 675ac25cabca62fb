package hang

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"
)

// logPatience is how long a goroutine waits for its line of the log. The loop of a node logs, too, and
// must answer probes within some hundred milliseconds.
const logPatience = 100 * time.Millisecond

// Log passes records on to a handler that may hang, as one does that writes to a pipe which nobody
// reads. Records wait in a [Queue] then. Those that do not fit are counted in a later line.
type Log struct {
	next slog.Handler
	*backlog
}

// backlog is shared by a Log and all that are derived from it.
type backlog struct {
	queue Queue
	root  *slog.Logger
	lost  atomic.Uint64
}

// NewLog returns a log whose writes are operations of a watch.
func NewLog(w *Watch, next slog.Handler) Log {
	return Log{next, &backlog{queue: Queue{Watch: w, What: "a write to the log", Patience: logPatience}, root: slog.New(next)}}
}

// Flush waits until all records are written, unless that hangs.
func (b *backlog) Flush() { b.queue.Flush() }

// Enabled implements [slog.Handler].
func (l Log) Enabled(ctx context.Context, level slog.Level) bool { return l.next.Enabled(ctx, level) }

// Handle implements [slog.Handler].
func (l Log) Handle(ctx context.Context, r slog.Record) error {
	r = r.Clone()
	queued := l.queue.Do(func() {
		_ = l.next.Handle(ctx, r) // a Logger ignores the error, too
		if lost := l.lost.Swap(0); lost > 0 {
			l.root.Warn("lines of the log were lost: its output did not take them", "count", lost)
		}
	})
	if !queued {
		l.lost.Add(1)
	}
	return nil
}

// WithAttrs implements [slog.Handler].
func (l Log) WithAttrs(attrs []slog.Attr) slog.Handler {
	return Log{l.next.WithAttrs(attrs), l.backlog}
}

// WithGroup implements [slog.Handler].
func (l Log) WithGroup(name string) slog.Handler { return Log{l.next.WithGroup(name), l.backlog} }
