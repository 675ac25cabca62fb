package httpapi

import (
	"log/slog"
	"net/http"
	"strings"
	"time"

	"github.com/hearsay-gossip/hearsay/client/api"
)

// Counts are the numbers of answers of a server.
type Counts struct {
	// Answers are by the first digit of their status; streams count when they end.
	Answers [6]uint64
	Streams int // of events, open now
}

// Counts returns what was answered so far.
func (s *Server) Counts() Counts {
	c := Counts{Streams: int(s.waiters.streams.Load())}
	for i := range c.Answers {
		c.Answers[i] = s.answers[i].Load()
	}
	return c
}

// count wraps a handler, and counts and logs its answers.
func (s *Server) count(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		begun := time.Now()
		counted := statusWriter{ResponseWriter: w, status: http.StatusOK}
		next.ServeHTTP(&counted, r)
		s.answers[min(counted.status/100, len(s.answers)-1)].Add(1)
		if s.cfg.Logger.Enabled(r.Context(), slog.LevelDebug) {
			s.cfg.Logger.Debug("http request", "method", r.Method, "endpoint", endpointOf(r.URL.Path), "status", counted.status,
				"from", r.RemoteAddr, "took", time.Since(begun))
		}
	})
}

// endpointOf returns the beginning of a path for the log. It leaves out keys of shared facts, which
// may be confidential.
func endpointOf(path string) string {
	if strings.HasPrefix(path, api.KVPath) {
		return api.KVPath
	}
	const segments = 3                             // such as /v1/catalog/service
	parts := strings.SplitN(path, "/", segments+2) // the first is empty, and the last has the rest
	return strings.Join(parts[:min(len(parts), segments+1)], "/")
}

// statusWriter keeps the status of an answer.
type statusWriter struct {
	http.ResponseWriter
	status int
}

// WriteHeader implements http.ResponseWriter.
func (w *statusWriter) WriteHeader(status int) {
	w.status = status
	w.ResponseWriter.WriteHeader(status)
}

// Unwrap is for http.ResponseController.
func (w *statusWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
