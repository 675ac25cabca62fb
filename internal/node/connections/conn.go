package connections

import (
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/seal"
	"github.com/hearsay-gossip/hearsay/view"
)

// conn implements [net.Conn]. This file has the calls of the program, and ending.go the goroutine of the connection.
//
// Readers and writers take turns through channels, so that none of them waits for a mutex of TLS. Virtual time would
// stand still meanwhile.
type conn struct {
	table         *Table
	proven        *seal.Conn
	socket        *Socket
	local, remote view.Addr
	epoch         uint64 // of the peer
	release       func() // stops counting an accepted connection against the limits

	sealed  bool
	key     seal.KeyID                    // that the peer has proven last; the table's lock guards it
	held    atomic.Pointer[chan struct{}] // not nil while key is not in the ring; closed when it is again
	holdFor time.Duration

	reading, writing chan struct{} // each has a token while it is somebody's turn
	stalled          chan struct{} // passes the turn to write to the goroutine, if a write has timed out
	ended            chan struct{} // closed when cause is set
	done             chan struct{} // closed when the socket is closed
	writeClosed      bool          // it belongs to the goroutine whose turn it is to write

	mu            sync.Mutex // never held while waiting
	cause         error      // why calls fail; nil while the connection is open
	closed        bool       // the program has called Close
	flushing      bool       // the goroutine writes, so the socket has no write deadline
	writeDeadline time.Time
	deadlineSet   chan struct{} // closed when writeDeadline changes; nil if no writer waits for its turn
}

// errWriteClosed is the error of a Write after CloseWrite.
var errWriteClosed = errors.New("the connection is closed for writing")

// newConn makes a connection of a stream whose greetings have been exchanged.
func (t *Table) newConn(proven *seal.Conn, socket *Socket, peer *view.Member, name string) *conn {
	c := &conn{
		table:   t,
		proven:  proven,
		socket:  socket,
		local:   t.localAddr(name),
		remote:  view.Addr{ID: peer.ID, Name: peer.Name, Listener: name},
		epoch:   peer.Epoch,
		release: func() {},
		holdFor: holdMin + min(time.Since(socket.created), seal.HandshakeTimeout),
		reading: make(chan struct{}, 1),
		writing: make(chan struct{}, 1),
		stalled: make(chan struct{}, 1),
		ended:   make(chan struct{}),
		done:    make(chan struct{}),
	}
	c.key, c.sealed = proven.Key()
	socket.collects, socket.sealed = true, c.sealed
	return c
}

// Read implements [net.Conn].
func (c *conn) Read(b []byte) (int, error) {
	n, err := c.readOpen(b)
	if n == 0 && isClosed(c.ended) {
		n, err = c.readRest(b)
	}
	if barred := c.awaitKey(); barred != nil {
		n, err = 0, barred
	}
	if err == io.EOF { //nolint:errorlint // only the bare error is an orderly end
		return n, err
	}
	return n, c.failure("read", err)
}

// readOpen reads from a connection, unless it has ended.
func (c *conn) readOpen(b []byte) (int, error) {
	if isClosed(c.ended) || !c.awaitTurnToRead() {
		return 0, nil
	}
	defer func() { <-c.reading }()
	return c.proven.Read(b)
}

// awaitTurnToRead takes the turn to read, or returns false if the connection ends first.
func (c *conn) awaitTurnToRead() bool {
	select {
	case c.reading <- struct{}{}: // this is much cheaper than the select below
		return true
	default:
	}
	select {
	case c.reading <- struct{}{}:
		return true
	case <-c.ended:
		return false
	}
}

// readRest reads from a connection that has ended. Only a peer that is gone leaves something to read; see salvage.
func (c *conn) readRest(b []byte) (int, error) {
	if errors.Is(c.err(), view.ErrGone) {
		<-c.done
	}
	if err := c.err(); !errors.Is(err, view.ErrGone) {
		return 0, err
	}
	c.reading <- struct{}{}
	defer func() { <-c.reading }()
	return c.proven.Read(b)
}

// awaitKey waits while a connection is held, and returns an error if it ends meanwhile.
func (c *conn) awaitKey() error {
	for held := c.held.Load(); held != nil; held = c.held.Load() {
		select {
		case <-*held:
		case <-c.ended:
			return c.err()
		}
	}
	return nil
}

// Write implements [net.Conn].
func (c *conn) Write(b []byte) (int, error) {
	if err := c.awaitTurnToWrite(); err != nil {
		return 0, c.failure("write", err)
	}
	written, err := c.writeChunks(b)
	if c.socket.hasUnsent() {
		c.stalled <- struct{}{}
	} else {
		<-c.writing
	}
	if err != nil && written == len(b) { // the goroutine sends the rest, unless the connection has ended
		err = c.err()
	}
	return written, c.failure("write", err)
}

// writeChunks encrypts and sends b. A chunk that a timeout interrupts cannot be taken back, so it counts as written,
// like bytes in the system's buffer. The caller has the turn to write.
func (c *conn) writeChunks(b []byte) (written int, err error) {
	if len(b) == 0 {
		return 0, c.err()
	}
	for chunk := range slices.Chunk(b, chunkSize) {
		if err := c.mayWrite(); err != nil {
			return written, err
		}
		if _, err := c.proven.Write(chunk); err != nil {
			return written, err
		}
		err := c.socket.flush()
		if err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			written += len(chunk)
		}
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// awaitTurnToWrite takes the turn to write, unless the deadline passes or the connection ends first.
func (c *conn) awaitTurnToWrite() error {
	select {
	case c.writing <- struct{}{}:
		return nil
	default:
	}
	for {
		due, changed := c.watchDeadline()
		select {
		case c.writing <- struct{}{}:
			return nil
		case <-c.ended:
			return c.err()
		case <-due:
			return os.ErrDeadlineExceeded
		case <-changed:
		}
	}
}

// watchDeadline returns channels that tell when the write deadline passes, and when it changes.
func (c *conn) watchDeadline() (due <-chan time.Time, changed <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.writeDeadline.IsZero() {
		due = time.After(time.Until(c.writeDeadline))
	}
	if c.deadlineSet == nil {
		c.deadlineSet = make(chan struct{})
	}
	return due, c.deadlineSet
}

// mayWrite returns why no more bytes may be encrypted, if there is a reason. The caller has the turn to write.
func (c *conn) mayWrite() error {
	if err := c.awaitKey(); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.cause != nil:
		return c.cause
	case c.writeClosed:
		return errWriteClosed
	case !c.writeDeadline.IsZero() && time.Until(c.writeDeadline) <= 0:
		return os.ErrDeadlineExceeded
	}
	return nil
}

// CloseWrite makes the peer read [io.EOF] after all that was written. This side can still read.
func (c *conn) CloseWrite() error {
	if err := c.awaitTurnToWrite(); err != nil {
		return c.failure("close", err)
	}
	err := c.err()
	if err == nil {
		err = c.closeWrite()
	}
	c.stalled <- struct{}{} // the socket may be full
	return c.failure("close", err)
}

// closeWrite ends this direction. The caller has the turn to write, and a flush must follow.
func (c *conn) closeWrite() error {
	stream := c.proven.Conn
	if !c.sealed {
		stream = c.socket.raw
	}
	half, canHalfClose := stream.(interface{ CloseWrite() error })
	if !canHalfClose {
		return errors.ErrUnsupported
	}
	c.writeClosed = true
	return half.CloseWrite()
}

// Close implements [net.Conn]. It does not wait: what was written is still delivered afterwards.
func (c *conn) Close() error {
	c.mu.Lock()
	again := c.closed
	c.closed = true
	c.mu.Unlock()
	if again {
		return c.failure("close", net.ErrClosed)
	}
	c.end(net.ErrClosed)
	c.release()
	return nil
}

// SetDeadline implements [net.Conn].
func (c *conn) SetDeadline(t time.Time) error {
	if err := c.SetReadDeadline(t); err != nil {
		return err
	}
	return c.SetWriteDeadline(t)
}

// SetReadDeadline implements [net.Conn].
func (c *conn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cause == nil {
		_ = c.socket.raw.SetReadDeadline(t) // if the stream is broken, the next Read says so
	}
	return c.checkNotClosed()
}

// SetWriteDeadline implements [net.Conn].
func (c *conn) SetWriteDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writeDeadline = t
	if c.deadlineSet != nil {
		close(c.deadlineSet)
		c.deadlineSet = nil
	}
	c.applyWriteDeadline()
	return c.checkNotClosed()
}

// applyWriteDeadline gives the socket the deadline of whoever writes. The caller holds mu.
func (c *conn) applyWriteDeadline() {
	deadline := c.writeDeadline
	if c.flushing {
		deadline = time.Time{}
	}
	if c.cause == nil {
		_ = c.socket.raw.SetWriteDeadline(deadline) // if the stream is broken, the next Write says so
	}
}

// checkNotClosed returns the error of setting a deadline. The caller holds mu.
func (c *conn) checkNotClosed() error {
	if c.closed {
		return c.opError("set", net.ErrClosed)
	}
	return nil
}

// LocalAddr implements [net.Conn].
func (c *conn) LocalAddr() net.Addr { return c.local }

// RemoteAddr implements [net.Conn].
func (c *conn) RemoteAddr() net.Addr { return c.remote }

// err returns why the connection has ended, or nil.
func (c *conn) err() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.cause
}

// failure returns the error of a call, which may be nil. The end of a connection interrupts calls with a deadline, so
// its cause takes the place of what the socket has said.
func (c *conn) failure(op string, err error) error {
	if err == nil {
		return nil
	}
	if isClosed(c.ended) {
		return c.opError(op, c.err())
	}
	if _, ok := err.(*net.OpError); ok { //nolint:errorlint // it names the call already, and net/http gets one for each request
		return err
	}
	return c.opError(op, err)
}

func (c *conn) opError(op string, err error) error {
	return &net.OpError{Op: op, Net: c.local.Network(), Source: c.local, Addr: c.remote, Err: err}
}
