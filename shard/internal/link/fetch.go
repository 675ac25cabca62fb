package link

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// On a connection for copies, a member sends its questions as JSON, without waiting for the answers. Those follow in the same
// order, each as chunks with a length of four bytes. A length of 0 ends an answer, and chunkRefused takes the place of one.
const (
	chunkBytes   = 64 << 10
	chunkRefused = 1<<32 - 1
	// copiesIdle is how long a connection for copies may stay unused, or silent in the middle of an answer.
	copiesIdle = 20 * time.Second
)

var errObsolete = errors.New("the snapshot or its term is over")

// Fetch asks the peer for a copy of a shard, and calls read with the stream.
func (p *Peer) Fetch(ctx context.Context, c message.Claim, query replica.Query, read func(io.Reader) error) error {
	q := message.Fetch{Claim: c, Extended: true, Query: query}
	if p.session.Load() != nil {
		if conn := p.copies.connection(ctx, p); conn != nil {
			return conn.fetch(q, read)
		}
	}
	return p.fetchPages(ctx, q, read)
}

// copies has a peer's connection for copies.
type copies struct {
	dialing chan struct{} // a lock for the fields below
	current *copiesConn
	failed  time.Time // when a dial last did
}

// connection returns a connection that has been reserved for one fetch, or nil.
func (all *copies) connection(ctx context.Context, p *Peer) *copiesConn {
	select {
	case all.dialing <- struct{}{}:
		defer func() { <-all.dialing }()
	case <-ctx.Done():
		return nil
	}
	if all.current != nil && all.current.reserve() {
		return all.current
	}
	all.current = nil
	if time.Since(all.failed) < redialMax {
		return nil
	}
	conn, err := p.endpoint.dial(p, forCopies)
	if err != nil {
		all.failed = time.Now()
		return nil
	}
	c := &copiesConn{conn: conn, last: make(chan struct{}), sending: make(chan struct{}, 1), users: 1}
	close(c.last)
	c.from, c.release = bufio.NewReaderSize(patient{conn}, chunkBytes), closeWith(p.ctx, conn)
	all.current = c
	return c
}

type copiesConn struct {
	conn    net.Conn
	from    *bufio.Reader
	release func() bool
	sending chan struct{} // a lock for writes and for last
	last    chan struct{} // closed when the answer to the last question has been read

	mu     sync.Mutex
	users  int
	idle   *time.Timer
	closed bool
}

func (c *copiesConn) reserve() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.users++
	if c.idle != nil && !c.idle.Stop() {
		c.closed = true
	}
	c.idle = nil
	return !c.closed
}

// finish ends a fetch. After a failure, the connection may be in the middle of an answer, and is of no more use.
func (c *copiesConn) finish(isBroken bool) {
	shut := func() {
		c.release()
		_ = c.conn.Close() // nothing is left to send
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.users--
	switch {
	case isBroken:
		c.closed = true
		go shut()
	case c.users == 0:
		c.idle = time.AfterFunc(copiesIdle, shut)
	}
}

func (c *copiesConn) fetch(q message.Fetch, read func(io.Reader) error) error {
	done := make(chan struct{})
	defer close(done)
	c.sending <- struct{}{}
	before := c.last
	c.last = done
	err := json.NewEncoder(c.conn).Encode(q)
	<-c.sending
	<-before

	c.mu.Lock()
	if c.closed {
		err = net.ErrClosed
	}
	c.mu.Unlock()
	answer := &chunks{from: c.from, err: err}
	err = read(answer)
	_, _ = io.Copy(io.Discard, answer) // the answer keeps the error
	c.finish(!IsAny(answer.err, errAnswered, errObsolete))
	return err
}

// patient is a connection whose reads fail after a silence.
type patient struct{ net.Conn }

func (p patient) Read(b []byte) (int, error) {
	if err := p.SetReadDeadline(time.Now().Add(copiesIdle)); err != nil {
		return 0, err
	}
	return p.Conn.Read(b)
}

// chunks reads one answer.
type chunks struct {
	from *bufio.Reader
	left uint32 // of the present chunk
	err  error
}

var errAnswered = errors.New("the answer has ended")

func (c *chunks) Read(b []byte) (n int, _ error) {
	if c.left == 0 && c.err == nil {
		c.err = binary.Read(c.from, binary.BigEndian, &c.left)
		switch {
		case c.err != nil:
		case c.left == 0:
			c.err = errAnswered
		case c.left == chunkRefused:
			c.err = errObsolete
		}
	}
	if c.err == nil {
		n, c.err = c.from.Read(b[:min(len(b), int(min(c.left, chunkBytes)))])
		c.left -= uint32(n)
	}
	if errors.Is(c.err, errAnswered) {
		return 0, io.EOF
	}
	return n, c.err
}

// serveCopies answers the questions on a connection, until that ends.
func (e *Endpoint) serveCopies(conn net.Conn) {
	questions, buffer := json.NewDecoder(conn), make([]byte, 4+chunkBytes+4)
	for {
		var q message.Fetch
		if questions.Decode(&q) != nil || e.sendCopy(conn, q, buffer) != nil {
			return
		}
	}
}

func (e *Endpoint) sendCopy(conn net.Conn, q message.Fetch, buffer []byte) error {
	stream, err := e.server.Export(q)
	if err != nil {
		return binary.Write(conn, binary.BigEndian, uint32(chunkRefused))
	}
	defer stream.Close()
	for {
		n, _ := io.ReadFull(stream, buffer[4:4+chunkBytes]) // the stream is in memory
		chunk := buffer[:4+n]
		binary.BigEndian.PutUint32(chunk, uint32(n))
		if 0 < n && n < chunkBytes {
			chunk = append(chunk, 0, 0, 0, 0)
		}
		if _, err := conn.Write(chunk); err != nil || n < chunkBytes {
			return err
		}
	}
}
