package memberlist

import (
	"cmp"
	"context"
	"io"
	"log"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

// logger returns the log of a configuration, in lines as memberlist writes them:
//
//	2026/12/20 10:11:12 [WARN] memberlist: messages dropped count=3
func (c *Config) logger(least slog.Level) *slog.Logger {
	to := c.Logger
	if to == nil {
		to = log.New(cmp.Or[io.Writer](c.LogOutput, os.Stderr), "", log.LstdFlags)
	}
	return slog.New(&lines{to: to, least: least})
}

// lines is a [slog.Handler] that writes to a [log.Logger].
type lines struct {
	to     *log.Logger
	least  slog.Level
	prefix string // of the names of attributes
	attrs  string // those of With
}

// Enabled implements [slog.Handler].
func (l *lines) Enabled(_ context.Context, level slog.Level) bool { return level >= l.least }

// Handle implements [slog.Handler].
func (l *lines) Handle(_ context.Context, r slog.Record) error {
	var b strings.Builder
	b.WriteString(levelWord(r.Level) + " memberlist: " + r.Message + l.attrs)
	r.Attrs(func(a slog.Attr) bool {
		b.WriteString(l.attr(a))
		return true
	})
	return l.to.Output(0, b.String())
}

func levelWord(level slog.Level) string {
	switch {
	case level >= slog.LevelError:
		return "[ERR]"
	case level >= slog.LevelWarn:
		return "[WARN]"
	case level >= slog.LevelInfo:
		return "[INFO]"
	default:
		return "[DEBUG]"
	}
}

func (l *lines) attr(a slog.Attr) string {
	value := a.Value.Resolve().String()
	if strings.ContainsAny(value, " \n\t\"=") {
		value = strconv.Quote(value)
	}
	return " " + l.prefix + a.Key + "=" + value
}

// WithAttrs implements [slog.Handler].
func (l *lines) WithAttrs(attrs []slog.Attr) slog.Handler {
	with := *l
	for _, a := range attrs {
		with.attrs += l.attr(a)
	}
	return &with
}

// WithGroup implements [slog.Handler].
func (l *lines) WithGroup(name string) slog.Handler {
	with := *l
	with.prefix += name + "."
	return &with
}

// throttle limits the warnings that other nodes, or strangers, can cause.
type throttle struct {
	mu      sync.Mutex
	second  time.Time // when the present one began
	lines   int       // in it
	skipped int       // since the last line
}

// warningsMax is how many warnings are logged in a second.
const warningsMax = 20

// warn logs a warning, unless there were too many just now. The next one then has their count.
func (m *Memberlist) warn(message string, args ...any) {
	t, now := &m.warnings, time.Now()
	t.mu.Lock()
	if now.Sub(t.second) > time.Second {
		t.second, t.lines = now, 0
	}
	t.lines++
	skip := t.lines > warningsMax
	if skip {
		t.skipped++
	} else if t.skipped > 0 {
		args, t.skipped = append(args, "skipped", t.skipped), 0
	}
	t.mu.Unlock()
	if !skip {
		m.log.Warn(message, args...)
	}
}

// warnOf warns of an error, if there is one and it is not the result of Shutdown.
func (m *Memberlist) warnOf(err error, message string, args ...any) {
	if err != nil && m.ctx.Err() == nil {
		m.warn(message, append(args, "err", err)...)
	}
}
