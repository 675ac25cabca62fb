package benchcluster

import (
	"net"
	"sync/atomic"
)

// Meter adds up what all nodes of a cluster send, at the last place before the sockets. It adds no
// goroutine, and no allocation to a packet. The zero value is ready, and safe for concurrent use.
type Meter struct {
	packets, bytes, streamBytes atomic.Uint64
}

// Packet counts a datagram that the kernel took.
func (m *Meter) Packet(size int) {
	m.packets.Add(1)
	m.bytes.Add(uint64(size))
}

// Stream counts bytes of a connection.
func (m *Meter) Stream(size int) { m.streamBytes.Add(uint64(size)) }

// Conn counts both directions of a connection at the end that dialled: both ends are nodes of the
// cluster, so what one reads the other has written.
func (m *Meter) Conn(dialled net.Conn) net.Conn { return &meteredConn{dialled, m} }

// Read returns the sums so far.
func (m *Meter) Read() Traffic {
	return Traffic{Packets: m.packets.Load(), Bytes: m.bytes.Load(), StreamBytes: m.streamBytes.Load()}
}

type meteredConn struct {
	net.Conn
	sent *Meter
}

// Read implements [net.Conn].
func (c *meteredConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.sent.Stream(n)
	return n, err
}

// Write implements [net.Conn].
func (c *meteredConn) Write(b []byte) (int, error) {
	n, err := c.Conn.Write(b)
	c.sent.Stream(n)
	return n, err
}
