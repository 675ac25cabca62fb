package httpapi

import (
	"log/slog"
	"sync"
	"time"
)

// refusal reasons: why a client got no answer, or not the one that it wanted.
const (
	refusedAccept    = iota // Accept failed
	refusedConn             // closed, since too many connections were open
	refusedWait             // a request on a spare connection wanted to block
	refusedHandshake        // TLS failed
	refusedEnd
)

// refusalPause is the least time between two lines of the log about one reason.
const refusalPause = 10 * time.Second

// refusals counts the clients that are turned away before a handler sees their request, and logs
// them. It is safe for concurrent use.
type refusals struct {
	log *slog.Logger
	mu  sync.Mutex
	all [refusedEnd]struct {
		count, told uint64
		last        time.Time // when it was logged last
	}
}

func newRefusals(log *slog.Logger) *refusals { return &refusals{log: log} }

// add counts one client. If the last message is long enough ago, it logs another one, with the
// number of clients since then.
func (r *refusals) add(reason int, message string, attrs ...any) {
	r.mu.Lock()
	of := &r.all[reason]
	of.count++
	now := time.Now()
	if !of.last.IsZero() && now.Sub(of.last) < refusalPause {
		r.mu.Unlock()
		return
	}
	since := of.count - of.told
	of.told, of.last = of.count, now
	r.mu.Unlock()
	r.log.Warn(message, append(attrs, "count", since)...)
}

// Refused returns how many clients were turned away so far, by reason.
func (s *Server) Refused() map[string]uint64 {
	r := s.refused
	r.mu.Lock()
	defer r.mu.Unlock()
	return map[string]uint64{
		"accept_error": r.all[refusedAccept].count, "connection": r.all[refusedConn].count, "wait": r.all[refusedWait].count,
		"tls_handshake": r.all[refusedHandshake].count,
	}
}
