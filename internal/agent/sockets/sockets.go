// Package sockets lets a test start an agent on a network in memory, so that the agent runs in virtual time.
package sockets

import (
	"context"
	"net"
)

// Network stands in for the TCP sockets of an agent's HTTP interface, DNS server, gateway and HTTP checks.
// The DNS server then has no UDP socket. Gossip has its own transport.
type Network interface {
	Listen(addr string) (net.Listener, error)
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

type key struct{}

// With returns a context for the start of an agent on a network.
func With(ctx context.Context, n Network) context.Context { return context.WithValue(ctx, key{}, n) }

// From returns the network of a context, or nil for that of the system.
func From(ctx context.Context) Network {
	n, _ := ctx.Value(key{}).(Network)
	return n
}

// Listen opens a TCP address on the network of a context.
func Listen(ctx context.Context, addr string) (net.Listener, error) {
	if n := From(ctx); n != nil {
		return n.Listen(addr)
	}
	return new(net.ListenConfig).Listen(ctx, "tcp", addr)
}

// Dial returns the function that opens connections on n, or with d if n is nil.
func Dial(n Network, d *net.Dialer) func(ctx context.Context, network, addr string) (net.Conn, error) {
	if n != nil {
		return n.DialContext
	}
	return d.DialContext
}
