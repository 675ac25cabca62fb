package hearsaytest

import (
	"context"
	"net"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/hearsay-gossip/hearsay/transport/mem"
)

func (n *network) listen(i int, zone string) (*port, error) {
	t, err := n.mem.Listen(addrOf(i))
	if err != nil {
		return nil, err
	}
	p := &port{Transport: t, zone: zone}
	p.alive, p.kill = context.WithCancel(context.Background())
	n.mu.Lock()
	defer n.mu.Unlock()
	n.ports[addrOf(i)] = p
	return p, nil
}

// port is the transport of one run of a node. After kill it sends nothing, although a node that closes tries to.
type port struct {
	*mem.Transport
	zone   string
	alive  context.Context
	kill   context.CancelFunc
	frozen atomic.Pointer[freeze] // the latest; nil before the first
}

// freeze is a time in which a port neither sends nor receives.
type freeze struct {
	lasting context.Context
	end     context.CancelFunc
}

// freezeFor replaces the present freeze, if there is one.
func (p *port) freezeFor(d time.Duration) {
	f := new(freeze)
	f.lasting, f.end = context.WithTimeout(p.alive, d)
	if last := p.frozen.Swap(f); last != nil {
		last.end()
	}
}

func (p *port) thaw() { p.freezeFor(0) }

func (p *port) isFrozen() bool {
	f := p.frozen.Load()
	return f != nil && f.lasting.Err() == nil
}

func (p *port) awaitThaw() {
	for p.isFrozen() {
		<-p.frozen.Load().lasting.Done()
	}
}

// Send sends a datagram, unless the port is dead. A node sends from its loop, so a freeze stops its protocol here.
func (p *port) Send(to netip.AddrPort, packet []byte) error {
	p.awaitThaw()
	if p.alive.Err() != nil {
		return nil //nolint:nilerr // the datagram is lost
	}
	return p.Transport.Send(to, packet)
}

// Receive waits for a datagram, and for the end of a freeze.
func (p *port) Receive(buf []byte) (int, netip.AddrPort, error) {
	defer p.awaitThaw()
	return p.Transport.Receive(buf)
}

// Dial opens a stream that ends with the port.
func (p *port) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	for p.isFrozen() {
		select {
		case <-p.frozen.Load().lasting.Done():
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return p.adopt(p.Transport.Dial(ctx, to))
}

// Accept waits for a stream that ends with the port, and for the end of a freeze.
func (p *port) Accept() (net.Conn, error) {
	defer p.awaitThaw()
	return p.adopt(p.Transport.Accept())
}

func (p *port) adopt(c net.Conn, err error) (net.Conn, error) {
	if err != nil {
		return nil, err
	}
	return &conn{c, p.alive, context.AfterFunc(p.alive, func() { _ = c.Close() })}, nil
}

// conn is a stream that is closed when its port is killed.
type conn struct {
	net.Conn
	alive  context.Context
	forget func() bool
}

// Write implements [net.Conn].
func (c *conn) Write(b []byte) (int, error) {
	if c.alive.Err() != nil { // it is closed a moment later
		return 0, net.ErrClosed
	}
	return c.Conn.Write(b)
}

// Close implements [net.Conn].
func (c *conn) Close() error {
	c.forget()
	return c.Conn.Close()
}
