package connections

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"time"

	"github.com/hearsay-gossip/hearsay/view"
)

const (
	// closeFlush is how long the peer of a closed connection may read nothing before the last bytes are given up.
	// Linux keeps such a socket for about as long.
	closeFlush = 2 * time.Minute
	// closeLinger is how long the connection then waits for the peer's end, if too many others are waiting; see linger.
	closeLinger = 5 * time.Second
	// stopFlush and stopLinger take their places when the node stops.
	stopFlush  = time.Second
	stopLinger = 10 * time.Millisecond

	// A connection whose peer is gone reads what still arrives, until salvageSilence passes without a byte. That is
	// more than a round trip around the world. It reads for salvageTime at most, and no more than salvageMax
	// bytes, which is more than the buffers of both systems hold.
	salvageSilence = 500 * time.Millisecond
	salvageTime    = 3 * time.Second
	salvageMax     = 16 << 20
)

// end makes all calls fail with a cause, and lets the goroutine close the socket. The cause is [net.ErrClosed]
// itself if the program has closed the connection.
func (c *conn) end(cause error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	isGone := errors.Is(cause, view.ErrGone)
	switch {
	case c.cause == nil:
		c.cause = cause
		close(c.ended)                                // first, so that an interrupted call finds the cause
		_ = c.socket.raw.SetDeadline(time.Unix(1, 0)) // it fails only if the stream is closed, and then nothing waits
	case errors.Is(c.cause, view.ErrGone) && !isGone: // nobody will read the rest
		c.cause = cause
		c.socket.discard()
	case !errors.Is(c.cause, view.ErrGone) && isGone: // nobody will take the last bytes
		c.socket.discard()
	}
}

// abort ends a connection, and discards what the system has not sent.
func (c *conn) abort(cause error) {
	if tcp, ok := c.socket.raw.(interface{ SetLinger(seconds int) error }); ok {
		_ = tcp.SetLinger(0) // if that fails, the connection still ends
	}
	c.end(cause)
	c.socket.discard()
}

// run is the goroutine of a connection. It finishes writes that have timed out, and closes the socket in the end.
func (c *conn) run() {
	defer close(c.done)
	defer c.socket.discard()
	for !isClosed(c.ended) {
		select {
		case <-c.stalled:
			c.setFlushing(true)
			_ = c.socket.flush() // if the stream is broken, the next Write says so
			c.setFlushing(false)
			<-c.writing
		case <-c.ended:
		}
	}
	switch cause := c.err(); {
	case cause == net.ErrClosed: //nolint:errorlint // errStopped wraps it
		c.finish()
	case errors.Is(cause, view.ErrGone):
		c.salvage()
	}
}

func (c *conn) setFlushing(flushing bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.flushing = flushing
	c.applyWriteDeadline()
}

// finish sends the last bytes of a connection that the program has closed, and then the end of TLS.
// It keeps both turns, since no call needs them any more.
func (c *conn) finish() {
	c.reading <- struct{}{}
	select {
	case c.writing <- struct{}{}:
	case <-c.stalled:
	}
	if c.sealed && c.closeWrite() != nil {
		return
	}
	if c.flushRest() == nil && c.sealed && !c.hasPeerEnded() {
		c.linger()
	}
}

// hasPeerEnded reports whether the peer's end of TLS has been taken from the socket. TLS reads ahead, so it may hold that end
// behind bytes that the program has not read. The read deadline of an ended connection has passed, so this does not wait.
func (c *conn) hasPeerEnded() bool {
	_, err := io.Copy(io.Discard, c.proven)
	return err == nil
}

// flushRest sends the last bytes of a closed connection, for as long as the peer keeps reading.
func (c *conn) flushRest() error {
	s := c.socket
	for round := 0; ; round++ {
		before := s.sent
		err := c.within(s.raw.SetWriteDeadline, time.Now().Add(closeFlush), stopFlush, s.flush)
		// The system wakes a writer only when much of its buffer is free. So what a slow peer has
		// read during one round may show only in the next.
		mayBeReading := round == 0 || s.sent > before
		if !errors.Is(err, os.ErrDeadlineExceeded) || !mayBeReading || c.table.ctx.Err() != nil {
			return err
		}
	}
}

// linger waits for the peer's end of TLS. To the system those are bytes like any other. If they arrived at a closed
// socket, it would reset the connection, and drop what it has not delivered yet.
//
// Nothing shows how much the peer has still to read, so the wait has no deadline. It ends when the peer writes, closes or
// is gone. A peer that never closes its connections could take all file descriptors, so their number is limited instead.
func (c *conn) linger() {
	var deadline time.Time
	if release, ok := c.table.reserveLinger(c); ok {
		defer release()
	} else {
		deadline = time.Now().Add(closeLinger)
	}
	_ = c.within(c.socket.raw.SetReadDeadline, deadline, stopLinger, func() error { // the socket is closed in any case
		_, err := c.socket.raw.Read(make([]byte, 64))
		return err
	})
}

// within runs a step under a deadline. Once the node stops, the step has only the time given by stopping.
func (c *conn) within(setDeadline func(time.Time) error, deadline time.Time, stopping time.Duration, step func() error) error {
	_ = setDeadline(deadline) // if the stream is closed, the step fails
	defer context.AfterFunc(c.table.ctx, func() { _ = setDeadline(time.Now().Add(stopping)) })()
	return step()
}

// salvage reads what a peer has sent before it went, so that the socket can be closed although the program reads slowly.
// A member that answers a request and then stops gracefully would otherwise lose the end of its answer.
func (c *conn) salvage() {
	c.reading <- struct{}{}
	defer func() { <-c.reading }()
	s := c.socket
	s.restErr = view.ErrGone
	buf := make([]byte, 32<<10)
	for until := time.Now().Add(salvageTime); s.rest.Len() < salvageMax; {
		_ = s.raw.SetReadDeadline(time.Now().Add(min(salvageSilence, time.Until(until)))) // if the stream is closed, Read fails
		n, err := s.raw.Read(buf)
		s.rest.Write(buf[:n])
		if !c.sealed && errors.Is(err, io.EOF) {
			s.restErr = io.EOF
		}
		if err != nil {
			return
		}
	}
}
