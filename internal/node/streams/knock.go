package streams

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"time"
)

// knockTimeout lets the system repeat a lost SYN once.
const knockTimeout = 2500 * time.Millisecond

// Knock connects to an address and hangs up at once. If it cannot connect, it calls Config.Unreachable.
func (s *Pool) Knock(addr netip.AddrPort) {
	s.cfg.Running.Go(func() {
		ctx, cancel := context.WithTimeout(s.cfg.Context, knockTimeout)
		defer cancel()
		conn, err := s.cfg.Transport.Dial(ctx, addr)
		if err != nil {
			s.logFailure(addr, err)
			s.cfg.Unreachable(addr, fmt.Errorf("dial %s: %w", addr, err))
			return
		}
		if tcp, ok := conn.(interface{ SetLinger(int) error }); ok {
			_ = tcp.SetLinger(0) // a reset is one packet, where an orderly end takes three; either will do
		}
		_ = conn.Close() // nothing was written
	})
}

// firstRead notes whether anything was read from a connection.
type firstRead struct {
	net.Conn
	any bool
}

func (c *firstRead) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 && !c.any {
		c.any = true
	}
	return n, err
}
