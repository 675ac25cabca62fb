package httpapi

import (
	"bytes"
	"log/slog"
	"net/http"
	"strings"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// logLevels are the levels by Consul's names.
var logLevels = map[string]slog.Level{
	"": slog.LevelInfo, "trace": slog.LevelDebug, "debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "err": slog.LevelError, "error": slog.LevelError,
}

// monitor streams the lines of the log.
func (h *consulAgent) monitor(w http.ResponseWriter, r *http.Request) error {
	q := r.URL.Query()
	level, known := logLevels[strings.ToLower(q.Get("loglevel"))]
	if !known {
		return badRequest("Unknown log level: " + quote(q.Get("loglevel")) + ": want one of trace, debug, info, warn, err")
	}
	asJSON, err := flagOf(q, "logjson")
	if err != nil {
		return err
	}
	if err := h.waiters.mayWait(r); err != nil {
		return err
	}
	if h.cfg.Log == nil {
		return refuse(http.StatusNotImplemented, api.ReasonNotFound, "this agent does not offer its log")
	}
	lines := h.cfg.Log.Follow(level, asJSON)
	defer lines.Stop()
	w.Header().Set("Content-Type", plainText)
	h.waiters.streams.Add(1)
	defer h.waiters.streams.Add(-1)
	control := http.NewResponseController(w)
	tell := func(line []byte) error {
		if lost := lines.Lost(); lost > 0 {
			line = append(lostLines(lost, asJSON), line...)
		}
		if _, err := w.Write(line); err != nil {
			return err
		}
		return control.Flush()
	}
	for err := control.Flush(); err == nil; {
		select {
		case line := <-lines.Lines:
			err = tell(line)
		case <-r.Context().Done(): // if the agent ends, its last lines say why
			for err == nil && len(lines.Lines) > 0 {
				err = tell(<-lines.Lines)
			}
			return nil
		}
	}
	return nil // the reader is gone
}

// lostLines returns a line that says how many lines a slow reader has lost.
func lostLines(count uint64, asJSON bool) []byte {
	var line bytes.Buffer
	log := slog.New(slog.NewTextHandler(&line, nil))
	if asJSON {
		log = slog.New(slog.NewJSONHandler(&line, nil))
	}
	log.Warn("lines of the log were lost: this reader is too slow", "count", count)
	return line.Bytes()
}
