package detector

import (
	"bytes"
	"net"
	"time"
)

// unreadMax is how long bytes that have arrived wait for a reader. A stopped node never reads, and no
// goroutine may outlast the drain.
const unreadMax = drain / 2

// stream is one end of a connection in virtual time. Writes are buffered
// without bound, as by a kernel whose buffers suffice, and arrive after the
// latency of the connection. A write of a held node waits.
// Write and Close are for one goroutine, as memberlist uses them.
type stream struct {
	net.Conn // an end of a pipe
	owner    *memberlists
	from, to int
	latency  time.Duration
	passed   chan struct{} // closed when all that was sent has arrived; nil before the first
}

// newStreams returns both ends of a connection.
func newStreams(owner *memberlists, from, to int, latency time.Duration) (dialled, accepted net.Conn) {
	near, far := net.Pipe()
	return &stream{Conn: near, owner: owner, from: from, to: to, latency: latency},
		&stream{Conn: far, owner: owner, from: to, to: from, latency: latency}
}

// Write implements [net.Conn]. Its deadline is not looked at: only a hold can
// delay a write, and holds end by themselves.
func (s *stream) Write(b []byte) (int, error) {
	s.owner.awaitRelease(s.from)
	s.owner.sent.Stream(len(b))
	if at, lost := s.owner.net.carry(s.from, s.to, s.owner.Now(), s.latency); !lost {
		data := bytes.Clone(b)
		s.arrive(at, func() {
			_ = s.Conn.SetWriteDeadline(s.owner.start.Add(at + unreadMax))
			_, _ = s.Conn.Write(data) // the reader has gone
		})
	}
	return len(b), nil
}

// Close implements [net.Conn]: the other end reads what is under way, then EOF.
func (s *stream) Close() error {
	at, _ := s.owner.net.carry(s.from, s.to, s.owner.Now(), s.latency)
	s.arrive(at, func() { _ = s.Conn.Close() })
	return nil
}

// arrive calls do at a time, but not before all that was sent earlier has arrived.
func (s *stream) arrive(at time.Duration, do func()) {
	earlier, passed := s.passed, make(chan struct{})
	s.passed = passed
	time.AfterFunc(at-s.owner.Now(), func() {
		defer close(passed)
		if earlier != nil {
			<-earlier
		}
		do()
	})
}

// LocalAddr implements [net.Conn].
func (s *stream) LocalAddr() net.Addr { return s.owner.places[s.from].tcp }

// RemoteAddr implements [net.Conn].
func (s *stream) RemoteAddr() net.Addr { return s.owner.places[s.to].tcp }

// SetDeadline implements [net.Conn].
func (s *stream) SetDeadline(t time.Time) error { return s.SetReadDeadline(t) }
