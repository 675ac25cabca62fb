package httpapi

import (
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"sync"
	"time"
)

// The limits of a request apply to each part of its body and answer, not to the whole: a slow
// client is served as long as it makes progress.
const (
	// partTimeout is how long a client may take to send or read the next part.
	partTimeout = 10 * time.Second
	// partMax is the size of a part. With partTimeout it allows clients of 2 kB/s.
	partMax = 16 << 10
)

// pace sets a deadline for each part of the body that a handler reads, and of the answer that it
// writes. There is none while the handler does neither: HTTP/2 ends a request when its deadline
// passes, even if nothing is being read or written.
func pace(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// Errors of setting deadlines are ignored: they mean that the connection is closed, which
		// the next read or write reports.
		paced := &pacedWriter{ResponseWriter: w, control: http.NewResponseController(w), parts: 1}
		if r.Body == nil || r.Body == http.NoBody {
			_ = paced.control.SetReadDeadline(time.Time{})
		} else {
			r.Body = &pacedBody{ReadCloser: r.Body, control: paced.control, timed: r.ProtoMajor >= 2}
		}
		next.ServeHTTP(paced, r)
		paced.extend() // for the buffered data that the server writes after the handler
	})
}

// pacedWriter writes an answer.
type pacedWriter struct {
	http.ResponseWriter
	control *http.ResponseController
	parts   int // that go out in one write, and have their time together
}

// bulkParts is how many parts of a shared answer go out in one write. System calls are most of what its readers cost,
// and one that has stalled holds no memory of its own.
const bulkParts = 5

// writeInBulk makes w, or the pacedWriter that it wraps, write bulkParts at once.
func writeInBulk(w http.ResponseWriter) {
	switch w := w.(type) {
	case *pacedWriter:
		w.parts = bulkParts
	case interface{ Unwrap() http.ResponseWriter }:
		writeInBulk(w.Unwrap())
	}
}

func (w *pacedWriter) extend() {
	_ = w.control.SetWriteDeadline(time.Now().Add(time.Duration(w.parts) * partTimeout))
}

func (w *pacedWriter) rest() { _ = w.control.SetWriteDeadline(time.Time{}) }

// Write implements http.ResponseWriter.
func (w *pacedWriter) Write(b []byte) (n int, err error) {
	defer w.rest()
	for {
		w.extend()
		wrote, err := w.ResponseWriter.Write(b[n:min(n+w.parts*partMax, len(b))])
		if n += wrote; err != nil || n == len(b) {
			return n, err
		}
	}
}

// FlushError is for http.ResponseController.
func (w *pacedWriter) FlushError() error {
	w.extend()
	defer w.rest()
	return w.control.Flush()
}

// Unwrap is for http.ResponseController.
func (w *pacedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// pacedBody reads the body of a request. The time between two reads of the handler does not count.
type pacedBody struct {
	io.ReadCloser
	control *http.ResponseController
	timed   bool          // a deadline also ends the body between two reads
	left    int           // bytes left of the current part
	time    time.Duration // time left for the current part
}

// Read implements io.Reader.
func (b *pacedBody) Read(into []byte) (int, error) {
	if b.left == 0 {
		b.left, b.time = partMax, partTimeout
	}
	begun := time.Now()
	_ = b.control.SetReadDeadline(begun.Add(b.time))
	n, err := b.ReadCloser.Read(into[:min(len(into), b.left)])
	b.left -= n
	b.time -= time.Since(begun)
	if errors.Is(err, io.EOF) || b.timed { // after the end of the body the client waits
		_ = b.control.SetReadDeadline(time.Time{})
	}
	return n, err
}

// Package net/http sends the first 4 kB of a response by themselves, and pace sends the rest in parts.
// Each takes a system call and wakes the client, which is most of the cost of a cached response.
const (
	gatherMin = 3 << 10
	gatherMax = sendBuffer / 2
)

var gatherBuffers = sync.Pool{New: func() any { return new([]byte) }}

// writeWhole writes a body whose Content-Length is set. Over plain HTTP/1, where nothing else writes
// to the connection, one of moderate size goes out in one system call with its headers.
func writeWhole(w http.ResponseWriter, r *http.Request, body []byte) {
	conn, _ := r.Context().Value(connKey{}).(*boundConn)
	if conn == nil || r.TLS != nil || r.ProtoMajor != 1 || len(body) < gatherMin || len(body) > gatherMax {
		_, _ = w.Write(body) // an error means that the client is gone
		return
	}
	all := gatherBuffers.Get().(*[]byte)
	defer gatherBuffers.Put(all)
	*all, conn.gathered = (*all)[:0], all
	// These fail only if a wrapper of w withholds the response.
	_, _ = w.Write(body)
	_ = http.NewResponseController(w).Flush()
	conn.gathered = nil
	_ = conn.SetWriteDeadline(time.Now().Add(partTimeout * time.Duration(1+len(*all)/partMax))) // the write reports a closed connection
	if _, err := conn.Write(*all); err != nil {
		_ = conn.Close() // the response is incomplete
	}
}

// Write implements net.Conn.
func (c *boundConn) Write(b []byte) (int, error) {
	if c.gathered == nil {
		return c.send(b)
	}
	*c.gathered = append(*c.gathered, b...)
	return len(b), nil
}

// alertMax bounds the record with which TLS closes a connection. That may time out behind a complete answer,
// which a slow client must still get.
const alertMax = 128

// send writes to the socket. After a timeout, Close resets the connection. Otherwise the kernel would keep what is
// in flight to a silent client, which can be megabytes.
func (c *boundConn) send(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	if tcp, is := c.Conn.(*net.TCPConn); is && len(b) > alertMax && errors.Is(err, os.ErrDeadlineExceeded) {
		_ = tcp.SetLinger(0) // it fails only if the connection is closed
	}
	return n, err
}

// SetWriteDeadline implements net.Conn.
func (c *boundConn) SetWriteDeadline(t time.Time) error {
	if c.gathered != nil {
		return nil
	}
	return c.Conn.SetWriteDeadline(t)
}
