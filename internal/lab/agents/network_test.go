package agents

import (
	"context"
	"io"
	"net"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// network has connections with a delay and without a bound on their buffers. They hang in a partition.
type network struct {
	apart     func(a, b netip.Addr) bool
	delay     func(a, b netip.Addr) time.Duration
	listeners sync.Map // by the address of the host, and the port
}

// process owns sockets, and implements sockets.Network.
type process struct {
	*network
	ip      netip.Addr
	sockets sync.Map // of io.Closer
	killed  atomic.Bool
}

// kill closes all sockets. The goroutines of the process go on, but nothing that they write arrives.
func (p *process) kill() {
	p.killed.Store(true)
	for socket := range p.sockets.Range {
		_ = socket.(io.Closer).Close()
	}
}

type listener struct {
	of      *process
	addr    netip.AddrPort
	backlog chan net.Conn
	closed  context.Context
	close   context.CancelFunc
}

func (p *process) Listen(addr string) (net.Listener, error) {
	l := &listener{of: p, addr: netip.MustParseAddrPort(addr), backlog: make(chan net.Conn, 256)}
	l.closed, l.close = context.WithCancel(context.Background())
	p.listeners.Store(netip.AddrPortFrom(p.ip, l.addr.Port()), l)
	p.sockets.Store(l, nil)
	return l, nil
}

func (l *listener) Addr() net.Addr { return net.TCPAddrFromAddrPort(l.addr) }

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.backlog:
		return c, nil
	case <-l.closed.Done():
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.close()
	l.of.listeners.CompareAndDelete(netip.AddrPortFrom(l.of.ip, l.addr.Port()), l)
	return nil
}

func (p *process) DialContext(ctx context.Context, _, addr string) (net.Conn, error) {
	to := netip.MustParseAddrPort(addr)
	host, from := to.Addr(), netip.AddrPortFrom(p.ip, 50000)
	if host.IsLoopback() {
		host, from = p.ip, netip.AddrPortFrom(host, 50000)
	}
	for wait := 2 * p.delay(p.ip, host); ; wait = time.Second {
		if !pause(ctx, wait) {
			return nil, &net.OpError{Op: "dial", Err: ctx.Err()}
		}
		if !p.apart(p.ip, host) {
			break
		}
	}
	found, _ := p.listeners.Load(netip.AddrPortFrom(host, to.Port()))
	if found == nil || p.killed.Load() {
		return nil, &net.OpError{Op: "dial", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}
	l := found.(*listener)
	near := &conn{of: p, addr: from, woken: make(chan struct{}, 1)}
	near.peer = &conn{of: l.of, addr: to, woken: make(chan struct{}, 1), peer: near}
	p.sockets.Store(near, nil)
	l.of.sockets.Store(near.peer, nil)
	if l.of.killed.Load() { // kill may have missed this socket
		_ = near.peer.Close()
	}
	l.backlog <- near.peer
	return near, nil
}

// pause waits, and reports whether the context has outlasted that.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}

// conn is one end of a connection.
type conn struct {
	of    *process
	addr  netip.AddrPort
	peer  *conn
	woken chan struct{}

	mu       sync.Mutex
	coming   []segment
	deadline time.Time
	closed   bool
}

type segment struct {
	due  time.Time
	data []byte // nil: the end
}

func (c *conn) change(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
	select {
	case c.woken <- struct{}{}:
	default:
	}
}

func (c *conn) send(data []byte) {
	s := segment{time.Now().Add(c.of.delay(c.of.ip, c.peer.of.ip)), data}
	c.peer.change(func() { c.peer.coming = append(c.peer.coming, s) })
}

func (c *conn) Write(b []byte) (int, error) {
	if _, open := c.of.sockets.Load(c); !open || c.of.killed.Load() {
		return 0, &net.OpError{Op: "write", Err: net.ErrClosed}
	}
	if len(b) > 0 {
		c.send(slices.Clone(b))
	}
	return len(b), nil
}

func (c *conn) Read(b []byte) (int, error) {
	for {
		n, wait, err := c.take(b)
		if wait == 0 {
			return n, err
		}
		select {
		case <-c.woken:
		case <-time.After(wait):
		}
	}
}

// take returns what has arrived, or else how long to wait before trying again.
func (c *conn) take(b []byte) (n int, wait time.Duration, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	wait = time.Hour
	if !c.deadline.IsZero() {
		wait = time.Until(c.deadline)
	}
	switch {
	case c.closed:
		return 0, 0, &net.OpError{Op: "read", Err: net.ErrClosed}
	case wait <= 0:
		return 0, 0, &net.OpError{Op: "read", Err: os.ErrDeadlineExceeded}
	case len(c.coming) == 0:
		return 0, wait, nil
	case c.of.apart(c.of.ip, c.peer.of.ip):
		return 0, min(wait, time.Second), nil
	case time.Until(c.coming[0].due) > 0:
		return 0, min(wait, time.Until(c.coming[0].due)), nil
	case c.coming[0].data == nil:
		return 0, 0, io.EOF
	}
	n = copy(b, c.coming[0].data)
	c.coming[0].data = c.coming[0].data[n:]
	if len(c.coming[0].data) == 0 {
		c.coming = c.coming[1:]
	}
	return n, 0, nil
}

func (c *conn) Close() error {
	if _, open := c.of.sockets.LoadAndDelete(c); open {
		c.change(func() { c.closed = true })
		c.send(nil)
	}
	return nil
}

func (c *conn) LocalAddr() net.Addr              { return net.TCPAddrFromAddrPort(c.addr) }
func (c *conn) RemoteAddr() net.Addr             { return c.peer.LocalAddr() }
func (c *conn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error { return nil }

func (c *conn) SetReadDeadline(t time.Time) error {
	c.change(func() { c.deadline = t })
	return nil
}

// gossip has the datagrams of package mem, and the connections of a process.
type gossip struct {
	*mem.Transport
	of      *process
	streams net.Listener
}

func (g gossip) Accept() (net.Conn, error) { return g.streams.Accept() }

func (g gossip) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	return g.of.DialContext(ctx, "tcp", to.String())
}

func (g gossip) Close() error {
	_ = g.streams.Close()
	return g.Transport.Close()
}
