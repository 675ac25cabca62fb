package connections

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"time"
)

const (
	// chunkSize is how many of the program's bytes go into one system call. TLS alone would make one for each 16 KiB.
	chunkSize = 128 << 10
	// chunkRoom holds them with the overhead of TLS, even in the small records with which a stream begins.
	chunkRoom = chunkSize + 4<<10
)

// chunks has the buffers of all sockets, so that an idle connection holds none.
var chunks = sync.Pool{New: func() any { return bytes.NewBuffer(make([]byte, 0, chunkRoom)) }}

// errCutShort replaces the end of a TCP stream below TLS. A peer that closes its connection says so within TLS first.
var errCutShort = fmt.Errorf("the member has not closed the connection: %w", io.ErrUnexpectedEOF)

// Socket lies between a stream of the transport and its encryption. It passes everything through until the stream
// becomes a connection. From then on it collects what TLS writes, and the connection sends that. So a large write takes few
// system calls, and TLS never sees a write time out, which would break it for good.
type Socket struct {
	raw     net.Conn
	created time.Time

	// These are set before the connection is used.
	collects bool
	sealed   bool

	mu        sync.Mutex    // TLS also writes alerts while it reads
	collected *bytes.Buffer // nil if there is nothing

	// These belong to the goroutine whose turn it is to write.
	sending *bytes.Buffer // what a flush has left after a timeout
	sent    int64         // how many bytes the stream has taken from flushes
	broken  error         // any other error of a flush; nothing is sent after it

	// These belong to the goroutine whose turn it is to read. Once restErr is set, reads return rest, and then that error.
	rest    bytes.Buffer
	restErr error
}

// NewSocket wraps a stream before its handshake.
func NewSocket(raw net.Conn) *Socket { return &Socket{raw: raw, created: time.Now()} }

// Read implements [net.Conn].
func (s *Socket) Read(b []byte) (int, error) {
	if s.restErr != nil {
		if s.rest.Len() == 0 {
			return 0, s.restErr
		}
		return s.rest.Read(b)
	}
	n, err := s.raw.Read(b)
	if s.sealed && errors.Is(err, io.EOF) {
		err = errCutShort
	}
	return n, err
}

// Write implements [net.Conn].
func (s *Socket) Write(b []byte) (int, error) {
	if !s.collects {
		return s.raw.Write(b)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.collected == nil {
		s.collected = chunks.Get().(*bytes.Buffer)
	}
	return s.collected.Write(b)
}

// flush sends what was collected. After a timeout, the next call goes on where this one has stopped.
func (s *Socket) flush() error {
	for {
		if s.sending == nil {
			s.mu.Lock()
			s.sending, s.collected = s.collected, nil
			s.mu.Unlock()
		}
		if s.sending == nil {
			return s.broken
		}
		if s.broken == nil {
			n, err := s.sending.WriteTo(s.raw)
			s.sent += n
			if errors.Is(err, os.ErrDeadlineExceeded) {
				return err
			}
			s.broken = err
		}
		s.sending.Reset()
		chunks.Put(s.sending)
		s.sending = nil
	}
}

// hasUnsent reports whether the last flush has left something.
func (s *Socket) hasUnsent() bool { return s.sending != nil }

// discard closes the stream when nobody could use the error.
func (s *Socket) discard() { _ = s.raw.Close() }

// Close implements [net.Conn].
func (s *Socket) Close() error { return s.raw.Close() }

// LocalAddr implements [net.Conn].
func (s *Socket) LocalAddr() net.Addr { return s.raw.LocalAddr() }

// RemoteAddr implements [net.Conn].
func (s *Socket) RemoteAddr() net.Addr { return s.raw.RemoteAddr() }

// SetDeadline implements [net.Conn].
func (s *Socket) SetDeadline(t time.Time) error { return s.raw.SetDeadline(t) }

// SetReadDeadline implements [net.Conn].
func (s *Socket) SetReadDeadline(t time.Time) error { return s.raw.SetReadDeadline(t) }

// SetWriteDeadline implements [net.Conn]. Writes that are collected need no deadline, although TLS sets one for its last alert.
func (s *Socket) SetWriteDeadline(t time.Time) error {
	if s.collects {
		return nil
	}
	return s.raw.SetWriteDeadline(t)
}
