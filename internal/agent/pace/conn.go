package pace

import (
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

// Conn is a connection of which the system holds little for a client that does not read.
type Conn struct {
	net.Conn
	gathered *[]byte // takes what is written while it is set; see WriteWhole
}

// NewConn takes over a connection that has just been accepted.
func NewConn(conn net.Conn) *Conn {
	if tcp, ok := conn.(*net.TCPConn); ok && !boundUnsent(tcp) {
		_ = tcp.SetWriteBuffer(SendBuffer) // without it slow readers are cut off sooner
	}
	return &Conn{Conn: conn}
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
// to the connection, one of moderate size goes out in one system call with its headers. conn may be nil.
func WriteWhole(conn *Conn, w http.ResponseWriter, r *http.Request, body []byte) {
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
func (c *Conn) send(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	if tcp, is := c.Conn.(*net.TCPConn); is && len(b) > AlertMax && errors.Is(err, os.ErrDeadlineExceeded) {
		_ = tcp.SetLinger(0) // it fails only if the connection is closed
	}
	return n, err
}

// SetWriteDeadline implements net.Conn.
func (c *Conn) SetWriteDeadline(t time.Time) error {
	if c.gathered != nil {
		return nil
	}
	return c.Conn.SetWriteDeadline(t)
}
