//go:build !linux

package tcp

import (
	"context"
	"net"
	"syscall"
)

// dial connects to an address.
func dial(ctx context.Context, d net.Dialer, addr string) (net.Conn, error) {
	return d.DialContext(ctx, "tcp", addr)
}

// latePort does nothing: only Linux can put off the choice of a port.
func latePort(string, string, syscall.RawConn) error { return nil }
