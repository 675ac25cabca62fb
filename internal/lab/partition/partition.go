// Package partition is a network in memory that can be partitioned without any error, as by a firewall
// that drops packets. Unlike the hooks of package mem, it also silences the streams that are open.
package partition

import (
	"context"
	"net"
	"net/netip"

	"github.com/hearsay-gossip/hearsay/transport"
	"github.com/hearsay-gossip/hearsay/transport/mem"
)

// Network joins the transports that listen on it.
type Network struct {
	network *mem.Network
	apart   func(a, b netip.AddrPort) bool
}

// New returns a network on which nothing passes between two addresses while apart says so. apart must
// be symmetric, and safe for concurrent use.
func New(apart func(a, b netip.AddrPort) bool) *Network {
	lose := func(from, to netip.AddrPort, _ []byte) bool { return apart(from, to) }
	return &Network{mem.NewNetwork(mem.Options{Lose: lose, Ignore: apart}), apart}
}

// Listen returns the transport at an address.
func (n *Network) Listen(addr netip.AddrPort) (transport.Transport, error) {
	t, err := n.network.Listen(addr)
	if err != nil {
		return nil, err
	}
	return port{t, n}, nil
}

type port struct {
	*mem.Transport
	of *Network
}

// Dial implements [transport.Transport].
func (p port) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	conn, err := p.Transport.Dial(ctx, to)
	if err != nil {
		return nil, err
	}
	return stream{conn, func() bool { return p.of.apart(p.Addr(), to) }}, nil
}

// stream drops the bytes of both directions while it is cut, so it is broken afterwards.
type stream struct {
	net.Conn
	isCut func() bool
}

// Read implements [net.Conn].
func (s stream) Read(into []byte) (int, error) {
	for {
		if n, err := s.Conn.Read(into); err != nil || !s.isCut() {
			return n, err
		}
	}
}

// Write implements [net.Conn].
func (s stream) Write(b []byte) (int, error) {
	if s.isCut() {
		return len(b), nil
	}
	return s.Conn.Write(b)
}
