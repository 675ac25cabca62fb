package pace

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"sync"
	"time"
)

// SendBuffer bounds what the system holds for a client that does not read. Without it Linux takes 4 MB, and
// accepts more only when a third of that is free. A client that reads 100 kB a second would then seem to read
// nothing for longer than [PartTimeout].
const SendBuffer = 128 << 10

// queueMax is the delay in the queues of a path above which a connection gets the fixed [SendBuffer].
//
// Linux grows the buffer with the round trip, also if that grows only because the connection fills a deep queue. When
// it then lets the queue drain, it takes no write for as long as the queue is, and a steady reader would time out.
// The bound is above the delay of an ack, and far below [PartTimeout], since the measured round trip lags behind.
const queueMax = 500 * time.Millisecond

// Conn is a connection of which the system holds little for a client that does not read.
type Conn struct {
	net.Conn
	tcp      *net.TCPConn // Conn, if that is TCP
	gathered *[]byte      // takes what is written while it is set; see WriteWhole

	path      func(*net.TCPConn) pathState // [pathOf], or a fake in tests
	autotuned bool                         // the kernel sizes the send buffer
	unchecked int                          // bytes written since the last look at the queue
	acked     uint64                       // at the last deadline that has passed
	timedOut  bool                         // an answer is incomplete
}

// pathState is what the kernel knows of the path to a client. It is zero where the system does not say.
type pathState struct {
	queue  time.Duration // how far the round trip is above its minimum
	acked  uint64        // bytes since the handshake
	moving bool          // bytes are in flight, and an ack has come within half of [PartTimeout]
}

// NewConn takes over a connection that has just been accepted.
func NewConn(conn net.Conn) *Conn {
	tcp, is := conn.(*net.TCPConn)
	if !is {
		return &Conn{Conn: conn}
	}
	c := &Conn{Conn: conn, tcp: tcp, path: pathOf, autotuned: true}
	if !boundUnsent(tcp, SendBuffer) {
		c.fixBuffer()
	}
	return c
}

// fixBuffer bounds the bytes in flight together with the unsent ones, for good.
func (c *Conn) fixBuffer() {
	c.autotuned = false
	_ = c.tcp.SetWriteBuffer(SendBuffer) // without it slow readers are cut off sooner
	boundUnsent(c.tcp, 0)
}

type connKey struct{}

// NewContext returns the context for the requests of a connection.
func NewContext(ctx context.Context, c *Conn) context.Context {
	return context.WithValue(ctx, connKey{}, c)
}

// connOf returns the connection of a request; nil if its context is not from [NewContext].
func connOf(r *http.Request) *Conn {
	c, _ := r.Context().Value(connKey{}).(*Conn)
	return c
}

// setUnfinished says whether an answer is under way. If the connection is closed meanwhile, also by the end of the
// process, it is reset. c may be nil.
func (c *Conn) setUnfinished(unfinished bool) {
	if c == nil || c.tcp == nil {
		return
	}
	linger := -1
	if unfinished || c.timedOut {
		linger = 0
	}
	_ = c.tcp.SetLinger(linger) // it fails only if the connection is closed
}

// Package net/http sends the first 4 kB of a response by themselves, and [Handler] sends the rest in parts.
// Each takes a system call and wakes the client, which is most of the cost of a cached response.
const (
	gatherMin = 3 << 10
	// GatherMax is the longest body that [WriteWhole] sends in one system call.
	GatherMax = SendBuffer / 2
)

var gatherBuffers = sync.Pool{New: func() any { return new([]byte) }}

// WriteWhole writes a body whose Content-Length is set. Over plain HTTP/1, where nothing else writes
// to the connection, one of moderate size goes out in one system call with its headers.
func WriteWhole(w http.ResponseWriter, r *http.Request, body []byte) {
	conn := connOf(r)
	if conn == nil || r.TLS != nil || r.ProtoMajor != 1 || len(body) < gatherMin || len(body) > GatherMax {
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
	_ = conn.SetWriteDeadline(time.Now().Add(PartTimeout * time.Duration(1+len(*all)/PartMax))) // the write reports a closed connection
	if _, err := conn.Write(*all); err != nil {
		_ = conn.Close() // the response is incomplete
	}
}

// Write implements net.Conn.
func (c *Conn) Write(b []byte) (int, error) {
	if c.gathered == nil {
		return c.send(b)
	}
	*c.gathered = append(*c.gathered, b...)
	return len(b), nil
}

// AlertMax bounds the record with which TLS closes a connection. That may time out behind a complete answer,
// which a slow client must still get.
const AlertMax = 128

// send writes to the socket. After a timeout, Close resets the connection. Otherwise the kernel would keep what is
// in flight to a silent client, which can be megabytes.
func (c *Conn) send(b []byte) (n int, _ error) {
	c.watchQueue(len(b))
	for {
		wrote, err := c.Conn.Write(b[n:])
		n += wrote
		if c.tcp == nil || len(b) <= AlertMax || !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
		// The kernel wakes a writer only when it has room for many parts. So on a narrow link only the acks show progress.
		now := c.path(c.tcp)
		if !now.moving || now.acked < c.acked+PartMax {
			c.timedOut = true
			c.setUnfinished(true)
			return n, err
		}
		c.acked = now.acked
		_ = c.Conn.SetWriteDeadline(time.Now().Add(PartTimeout)) // the write reports a closed connection
	}
}

// watchQueue applies queueMax. It asks the kernel once for each [GatherMax] bytes.
func (c *Conn) watchQueue(written int) {
	if !c.autotuned {
		return
	}
	if c.unchecked += written; c.unchecked < GatherMax {
		return
	}
	c.unchecked = 0
	if c.path(c.tcp).queue > queueMax {
		c.fixBuffer()
	}
}

// SetWriteDeadline implements net.Conn.
func (c *Conn) SetWriteDeadline(t time.Time) error {
	if c.gathered != nil {
		return nil
	}
	return c.Conn.SetWriteDeadline(t)
}
