package logtail

import (
	"bytes"
	"io"
	"log/slog"
	"strings"
	"testing"
)

func TestFollowersGetTheirLevelWithoutChangingTheLog(t *testing.T) {
	var log bytes.Buffer
	h, tail := New(slog.NewTextHandler(&log, &slog.HandlerOptions{Level: slog.LevelWarn}))
	logger := slog.New(h).With("node", "a").WithGroup("g")
	logger.Debug("nobody follows")
	f := tail.Follow(slog.LevelDebug, false)
	asJSON := tail.Follow(slog.LevelError, true)
	logger.Debug("details", "x", 1)
	logger.Error("broken", "x", 2)
	if line := string(<-f.Lines); !strings.Contains(line, "level=DEBUG msg=details node=a g.x=1\n") {
		t.Errorf("the first line is %q", line)
	}
	if line := string(<-asJSON.Lines); !strings.Contains(line, `"msg":"broken","node":"a","g":{"x":2}}`) {
		t.Errorf("as JSON it is %q", line)
	}
	f.Stop()
	asJSON.Stop()
	logger.Debug("nobody follows any more")
	if len(f.Lines) != 1 || strings.Contains(log.String(), "details") || !strings.Contains(log.String(), "broken") {
		t.Errorf("%d lines are left, and the log has %s", len(f.Lines), log.String())
	}
}

func TestASlowFollowerLosesLinesAndHoldsNobodyUp(t *testing.T) {
	h, tail := New(slog.NewTextHandler(io.Discard, nil))
	f := tail.Follow(slog.LevelInfo, false)
	defer f.Stop()
	for range 2 * queueMax {
		slog.New(h).Info("line")
	}
	if len(f.Lines) != queueMax {
		t.Errorf("%d lines are kept", len(f.Lines))
	}
}

func TestTheLastLinesAreKeptWithinABound(t *testing.T) {
	h, tail := New(slog.DiscardHandler)
	logger := slog.New(h).With("node", "a")
	logger.Info("first")
	logger.Debug("details")
	if text := string(tail.Recent()); !strings.HasSuffix(text, "level=INFO msg=first node=a\n") {
		t.Errorf("kept: %q", text)
	}
	for i := range 5000 {
		logger.Warn("line", "number", i)
	}
	logger.Error(strings.Repeat("x", 2*recentMax))
	text := string(tail.Recent())
	if len(text) > recentMax || strings.Contains(text, "first") || !strings.HasPrefix(text, "time=") || !strings.Contains(text, "number=4999\n") {
		t.Errorf("%d bytes are kept, from %.80q", len(text), text)
	}
}
