// Package audit writes the audit log: one line for each write over HTTP and each refusal.
package audit

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/base/errno"
	"github.com/hearsay-gossip/hearsay/internal/base/hang"
)

// Outcome says how a request ended.
type Outcome string

// The outcomes.
const (
	Allowed   Outcome = "allowed"
	Failed    Outcome = "failed" // allowed, and not done for another reason
	Denied    Outcome = "denied"
	WouldDeny Outcome = "would_deny" // served, since rules are only logged
)

// Entry is one line. No field may hold a secret or a value. Empty fields are left out.
type Entry struct {
	Accessor, Client string
	Method, Path     string
	Object           string
	Outcome          Outcome
	Status           int
	Reason           string // of a refusal
}

// Log writes entries. It is safe for concurrent use. A nil Log drops them.
type Log struct {
	path  string
	watch hang.Watch
	queue hang.Queue

	mu   sync.Mutex
	to   slog.Handler
	file *os.File // nil: to is a handler of the caller

	// These are read without the lock, so that a disk that hangs does not block health checks.
	failure atomic.Pointer[string] // why the last line was lost
	lost    atomic.Uint64
	// unopened is why there has never been a file; then to is nil.
	unopened atomic.Pointer[error]
}

// patience is how long a request waits for its line. After that the line waits in a queue.
const patience = time.Second

func newLog(path string, to slog.Handler) *Log {
	l := &Log{path: path, to: to}
	l.queue = hang.Queue{Watch: &l.watch, What: "a write to the audit log", Patience: patience}
	return l
}

// To returns a log that writes to a handler, whatever level that has.
func To(h slog.Handler) *Log { return newLog("", h) }

// Open returns a log that appends lines of JSON to a file. If the disk has no room for the file, or fails, the log
// loses its lines and has a [Log.Problem] until [Log.Retry] succeeds, as if that had happened later.
func Open(path string) (*Log, error) {
	l := newLog(path, nil)
	err := l.Reopen()
	if errno.IsDiskFault(err) {
		l.unopened.Store(&err)
	} else if err != nil {
		return nil, err
	}
	return l, nil
}

// Retry tries to open the file, if that has never succeeded.
func (l *Log) Retry() {
	if l != nil && l.unopened.Load() != nil {
		l.queue.Do(func() { _ = l.Reopen() }) // Problem has the reason
	}
}

// Reopen opens the file again, after a program has rotated it. After an error the old one stays.
func (l *Log) Reopen() error {
	if l == nil || l.path == "" {
		return nil
	}
	f, err := os.OpenFile(l.path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return fmt.Errorf("audit-log: %w", err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	old := l.file
	l.file, l.to = f, slog.NewJSONHandler(f, nil)
	l.unopened.Store(nil)
	if old != nil {
		return old.Close()
	}
	return nil
}

// Close waits for the lines in the queue, and closes the file, if there is one.
func (l *Log) Close() error {
	if l == nil {
		return nil
	}
	if !l.queue.Flush() {
		return fmt.Errorf("audit-log: the last lines are lost: a write %w", hang.ErrHung)
	}
	if l.path == "" || l.unopened.Load() != nil {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.file.Close()
}

// Write writes one line.
func (l *Log) Write(e *Entry) {
	if l == nil {
		return
	}
	r := slog.NewRecord(time.Now(), slog.LevelInfo, "audit", 0)
	for _, f := range [][2]string{
		{"accessor", e.Accessor},
		{"client", e.Client},
		{"method", e.Method},
		{"path", e.Path},
		{"object", e.Object},
		{"outcome", string(e.Outcome)},
		{"reason", e.Reason},
	} {
		if f[1] != "" {
			r.AddAttrs(slog.String(f[0], f[1]))
		}
	}
	if e.Status != 0 {
		r.AddAttrs(slog.Int("status", e.Status))
	}
	if !l.queue.Do(func() { l.write(r) }) {
		l.lose(errors.New("too many lines wait to be written"))
	}
}

func (l *Log) write(r slog.Record) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.to == nil {
		l.lost.Add(1)
		return
	}
	if err := l.to.Handle(context.Background(), r); err != nil {
		l.lose(err)
		return
	}
	l.failure.Store(nil)
}

func (l *Log) lose(err error) {
	l.lost.Add(1)
	l.failure.Store(new("audit log: " + err.Error()))
}

// Busy returns the write that is under way; zero if there is none.
func (l *Log) Busy() (o hang.Operation) {
	if l != nil {
		o, _ = l.watch.Oldest()
	}
	return o
}

// Problem returns why the last line was lost, empty if it was not.
func (l *Log) Problem() string {
	if l == nil {
		return ""
	}
	if err := l.unopened.Load(); err != nil {
		return (*err).Error()
	}
	if failure := l.failure.Load(); failure != nil {
		return *failure
	}
	return ""
}

// Lost returns how many lines could not be written.
func (l *Log) Lost() uint64 {
	if l == nil {
		return 0
	}
	return l.lost.Load()
}
