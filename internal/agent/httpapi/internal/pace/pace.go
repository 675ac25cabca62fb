// Package pace serves an HTTP client for as long as it makes progress, however slow it is.
package pace

import (
	"errors"
	"io"
	"net/http"
	"time"
)

// The limits of a request apply to each part of its body and answer, not to the whole: a slow
// client is served as long as it makes progress.
const (
	// PartTimeout is how long a client may take to send or read the next part.
	PartTimeout = 10 * time.Second
	// PartMax is the size of a part. With PartTimeout it allows clients of 2 kB/s.
	PartMax = 16 << 10
)

// Handler sets a deadline for each part of the body that a handler reads, and of the answer that it
// writes. There is none while the handler does neither: HTTP/2 ends a request when its deadline
// passes, even if nothing is being read or written.
func Handler(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// Errors of setting deadlines are ignored: they mean that the connection is closed, which
		// the next read or write reports.
		paced := &pacedWriter{ResponseWriter: w, control: http.NewResponseController(w), parts: 1}
		if r.Body == nil || r.Body == http.NoBody {
			_ = paced.control.SetReadDeadline(time.Time{})
		} else {
			paced.body = &pacedBody{ReadCloser: r.Body, control: paced.control, timed: r.ProtoMajor >= 2}
			r.Body = paced.body
		}
		// In HTTP/1.0, which proxies such as nginx speak, an answer of unknown length ends with its connection.
		// Only a reset tells the client that it was cut short.
		var unframed *Conn
		if !r.ProtoAtLeast(1, 1) {
			unframed = connOf(r)
		}
		unframed.setUnfinished(true)
		next.ServeHTTP(paced, r)
		unframed.setUnfinished(false) // not deferred: a handler aborts by a panic
		paced.extend()                // for the buffered data that the server writes after the handler
	})
}

// pacedWriter writes an answer.
type pacedWriter struct {
	http.ResponseWriter
	control  *http.ResponseController
	parts    int           // that go out in one write, and have their time together
	patience time.Duration // the least time for a write
	body     *pacedBody    // of the request; nil if it has none
}

// bulkParts is how many parts of a shared answer go out in one write. System calls are most of what its readers cost,
// and one that has stalled holds no memory of its own.
const bulkParts = 5

// WriteInBulk makes w, or the pacedWriter that it wraps, write bulkParts at once.
func WriteInBulk(w http.ResponseWriter) {
	adjust(w, func(paced *pacedWriter) { paced.parts = bulkParts })
}

// WaitForReader lets each write of w, or of the pacedWriter that it wraps, take some time. It is for an answer that a client works through
// while it reads. The client's kernel reopens its window only in large steps, so such a client seems to stall for minutes.
func WaitForReader(w http.ResponseWriter, patience time.Duration) {
	adjust(w, func(paced *pacedWriter) { paced.patience = patience })
}

// EndPart counts what has been read of the body of w's request as a whole part, so that the client gets the full time for the next one.
// It is for a body that consists of records, which may arise slowly.
func EndPart(w http.ResponseWriter) {
	adjust(w, func(paced *pacedWriter) {
		if paced.body != nil {
			paced.body.left = 0
		}
	})
}

func adjust(w http.ResponseWriter, change func(*pacedWriter)) {
	switch w := w.(type) {
	case *pacedWriter:
		change(w)
	case interface{ Unwrap() http.ResponseWriter }:
		adjust(w.Unwrap(), change)
	}
}

func (w *pacedWriter) extend() {
	_ = w.control.SetWriteDeadline(time.Now().Add(max(w.patience, time.Duration(w.parts)*PartTimeout)))
}

func (w *pacedWriter) rest() { _ = w.control.SetWriteDeadline(time.Time{}) }

// Write implements http.ResponseWriter.
func (w *pacedWriter) Write(b []byte) (n int, err error) {
	defer w.rest()
	for {
		w.extend()
		wrote, err := w.ResponseWriter.Write(b[n:min(n+w.parts*PartMax, len(b))])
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
		b.left, b.time = PartMax, PartTimeout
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
