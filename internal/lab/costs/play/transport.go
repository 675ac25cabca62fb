package play

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/transport/stream"
	"github.com/hearsay-gossip/hearsay/transport"
)

// handshakePackets is the CPU time of a TLS handshake at each end, in packets, as in the simulator.
const handshakePackets = 5

func (n *network) listen(i int) transport.Transport {
	inner, err := n.mem.Listen(address(i))
	must(err)
	s := &socket{inner, n}
	if n.cell.Has("tcp") { // what Config.StreamOnly opens
		t, err := stream.Config{}.Over(s)
		must(err)
		return t
	}
	if n.cell.Network != "cpu" {
		return s
	}
	t := &throttled{socket: s, wake: make(chan struct{}, socketQueue)}
	go t.fill()
	return t
}

// socket adds to a transport of package mem that the bytes of streams take time.
type socket struct {
	transport.Transport
	network *network
}

func (s *socket) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	s.network.dial(s.Addr(), to)
	return s.wrap(s.Transport.Dial(ctx, to))
}

func (s *socket) Accept() (net.Conn, error) { return s.wrap(s.Transport.Accept()) }

func (s *socket) wrap(pipe net.Conn, err error) (net.Conn, error) {
	if err != nil {
		return nil, err
	}
	s.network.compute(s.Addr(), handshakePackets)
	window := windowSegments
	if op := s.network.cell.Operation; op == "bulk" || op == "bulksend" {
		window = bulkSegments
	}
	c := &conn{
		Conn: pipe, network: s.network, from: s.Addr(), to: pipe.RemoteAddr().(*net.TCPAddr).AddrPort(),
		unsent: make(chan []byte, windowSegments), flying: make(chan packet, window),
	}
	c.open, c.shut = context.WithCancel(context.Background())
	go c.send()
	go c.deliver()
	return c, nil
}

// windowSegments is the size of a connection's send buffer, and of its window.
const windowSegments = 48

// bulkSegments is the window for large messages. It is so wide that only the node's own windows hold them up.
const bulkSegments = 2048

// conn is one end of a connection. Writes go through a send buffer and the network into the pipe.
type conn struct {
	net.Conn
	network  *network
	from, to netip.AddrPort
	unsent   chan []byte
	flying   chan packet
	open     context.Context
	shut     context.CancelFunc
}

type packet struct {
	data    []byte
	arrives time.Time
}

func (c *conn) Write(p []byte) (n int, err error) {
	for data := range slices.Chunk(slices.Clone(p), segmentBytes) {
		select {
		case c.unsent <- data:
			n += len(data)
		case <-c.open.Done():
		}
		if c.open.Err() != nil {
			return n, net.ErrClosed
		}
	}
	return n, nil
}

// A deadline does not apply to what is in the send buffer.
func (c *conn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error { return nil }

// Close ends reads at once. The peer still gets what was written, if it reads that soon.
func (c *conn) Close() error {
	const linger = 10 * time.Second
	c.shut()
	// These fail only if the pipe is closed already.
	_ = c.Conn.SetWriteDeadline(time.Now().Add(linger))
	_ = c.SetReadDeadline(time.Now())
	return nil
}

func (c *conn) send() {
	defer close(c.flying)
	for c.open.Err() == nil || len(c.unsent) > 0 {
		select {
		case data := <-c.unsent:
			delay := c.network.segment(c.from, c.to, len(data))
			c.flying <- packet{data, time.Now().Add(delay)}
		case <-c.open.Done():
		}
	}
}

func (c *conn) deliver() {
	for p := range c.flying {
		time.Sleep(time.Until(p.arrives))
		for c.network.partitioned(c.from, c.to) {
			time.Sleep(time.Second) // until the next retransmission
		}
		if c.network.cut(c.from, c.to) {
			return
		}
		time.Sleep(c.network.compute(c.to, 1))
		if _, err := c.Conn.Write(p.data); err != nil {
			c.shut()
		}
	}
	if !c.network.cut(c.from, c.to) {
		_ = c.Conn.Close() // closing a pipe never fails
	}
}

// throttled is the socket of a host with a CPU quota. Datagrams wait in it while the host is busy, and it reports
// for how long, as a socket of Linux does.
type throttled struct {
	*socket
	wake   chan struct{} // has a token for each datagram
	waited time.Duration

	mu    sync.Mutex
	queue []datagram
}

type datagram struct {
	packet
	from netip.AddrPort
}

func (t *throttled) fill() {
	defer close(t.wake)
	buf := make([]byte, transport.MaxPacket)
	for {
		size, from, err := t.socket.Receive(buf)
		if err != nil {
			return
		}
		t.mu.Lock()
		if len(t.queue) < socketQueue {
			t.queue = append(t.queue, datagram{packet{slices.Clone(buf[:size]), time.Now()}, from})
			t.wake <- struct{}{}
		}
		t.mu.Unlock()
	}
}

func (t *throttled) Receive(buf []byte) (int, netip.AddrPort, error) {
	if _, open := <-t.wake; !open {
		return 0, netip.AddrPort{}, net.ErrClosed
	}
	time.Sleep(t.network.compute(t.Addr(), 1))
	t.mu.Lock()
	defer t.mu.Unlock()
	d := t.queue[0]
	t.queue = slices.Delete(t.queue, 0, 1)
	t.waited = time.Since(d.arrives)
	if len(d.data) > len(buf) {
		return 0, d.from, transport.ErrOversize
	}
	return copy(buf, d.data), d.from, nil
}

func (t *throttled) Waited() time.Duration { return t.waited }

func (t *throttled) Unread() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.queue) == 0 {
		return 0
	}
	return time.Since(t.queue[0].arrives)
}
