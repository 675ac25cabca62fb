//go:build !linux

package tcp

import (
	"context"
	"net"
)

// dial connects to an address.
func dial(ctx context.Context, d net.Dialer, addr string) (net.Conn, error) {
	return d.DialContext(ctx, "tcp", addr)
}
