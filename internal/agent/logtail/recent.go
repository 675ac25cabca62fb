package logtail

import (
	"log/slog"
	"strings"
	"sync"
)

const (
	// recentLevel is the least level of the lines that are kept.
	recentLevel = slog.LevelInfo
	// recentMax is how many bytes of them are kept: about a thousand lines.
	recentMax = 128 << 10
	// recentLineMax is where a line is cut, so that one line cannot push out all others.
	recentLineMax = 4 << 10
)

// recent keeps the last lines that are written to it.
type recent struct {
	mu    sync.Mutex
	lines []string
	size  int // of lines, in bytes
}

// Write implements [io.Writer] for the handler that makes the lines.
func (r *recent) Write(text []byte) (int, error) {
	line := string(text)
	if len(line) > recentLineMax {
		line = strings.ToValidUTF8(line[:recentLineMax], "") + "…\n"
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines = append(r.lines, line)
	r.size += len(line)
	for r.size > recentMax {
		r.size -= len(r.lines[0])
		r.lines[0] = ""
		r.lines = r.lines[1:]
	}
	return len(text), nil
}

// Recent returns the last lines as text, from level info on, whatever the level of the log is.
func (t *Tail) Recent() []byte {
	t.recent.mu.Lock()
	defer t.recent.mu.Unlock()
	return []byte(strings.Join(t.recent.lines, ""))
}
