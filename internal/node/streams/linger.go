package streams

import (
	"errors"
	"os"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/frontend/reuse"
)

// The system goes on sending what was written to a closed socket, but only until something arrives for it: then it resets the
// connection. A report of progress would do that. So a link that may get one only ends its own direction, and reads until its peer closes.

const (
	// lingeringMax bounds the links that do so at once.
	lingeringMax = dialledMax
	// A node that stops waits for them for stopLinger at most, and for stopSilence if no report comes.
	stopLinger  = 5 * time.Second
	stopSilence = 2 * progressEvery
	// lingerCheck is how often a silent link looks whether its time is over.
	lingerCheck = progressEvery / 4
)

// hangUp makes the reader and the writer of a link return. The caller holds the pool's lock.
func (l *link) hangUp() {
	half, canHalfClose := l.raw.(interface{ CloseWrite() error })
	mayGetReport := !l.wroteSlow.IsZero() && min(time.Since(l.wroteSlow), time.Since(l.progressed)) < stallMax
	mayLinger := canHalfClose && !l.revoked && l.pool.lingering < lingeringMax
	if mayGetReport && mayLinger && l.raw.SetDeadline(time.Unix(1, 0)) == nil && half.CloseWrite() == nil {
		l.lingers = true
		l.pool.lingering++
		return
	}
	_ = l.raw.Close() // there is no one to tell
}

// linger closes the socket if hangUp has left that open. The reader calls it after [link.close].
func (l *link) linger() {
	if !l.lingers {
		return
	}
	l.drain()
	_ = l.raw.Close() // there is no one to tell
	l.pool.mu.Lock()
	defer l.pool.mu.Unlock()
	l.pool.lingering--
}

// drain discards what arrives, until the peer closes the connection or the time is over.
func (l *link) drain() {
	discard := make([]byte, 512)
	heard, patience := time.Now(), stallMax
	end := heard.Add(reuse.KeepMax)
	for time.Since(heard) < patience && time.Now().Before(end) {
		if l.pool.cfg.Context.Err() != nil && patience != stopSilence {
			patience = stopSilence
			end = l.pool.endOfStop()
		}
		_ = l.raw.SetReadDeadline(time.Now().Add(min(lingerCheck, time.Until(end)))) // it has worked in hangUp
		switch _, err := l.raw.Read(discard); {
		case err == nil:
			heard = time.Now()
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return
		}
	}
}

// StopBy sets the time after which a pool that stops waits for no link. Only the first call counts.
func (s *Pool) StopBy(deadline time.Time) { s.stopBy.CompareAndSwap(nil, &deadline) }

// endOfStop returns until when a link may linger in a stop that begins now.
func (s *Pool) endOfStop() time.Time {
	end := time.Now().Add(stopLinger)
	if deadline := s.stopBy.Load(); deadline != nil && deadline.Before(end) {
		return *deadline
	}
	return end
}
