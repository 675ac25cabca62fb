package streams

import (
	"context"
	"fmt"
	"net/netip"
	"time"
)

const (
	// knockTimeout lets the system repeat a lost SYN once.
	knockTimeout = 2500 * time.Millisecond
	// knockStay is how long a knock stays connected. A member waits for a handshake meanwhile, but a
	// proxy hangs up when it cannot reach its target.
	knockStay = time.Second
)

// Knock connects to an address, and hangs up without sending a byte. If it cannot connect, or the other
// end hangs up first, it calls Config.Unreachable.
func (s *Pool) Knock(addr netip.AddrPort) {
	s.cfg.Running.Go(func() {
		if err := s.knock(addr); err != nil && s.cfg.Context.Err() == nil {
			s.logFailure(addr, err)
			s.cfg.Unreachable(addr, fmt.Errorf("dial %s: %w", addr, err))
		}
	})
}

func (s *Pool) knock(addr netip.AddrPort) error {
	ctx, cancel := context.WithTimeout(s.cfg.Context, knockTimeout)
	defer cancel()
	conn, err := s.cfg.Transport.Dial(ctx, addr)
	if err != nil {
		return err
	}
	if tcp, ok := conn.(interface{ SetLinger(int) error }); ok {
		_ = tcp.SetLinger(0) // a reset is one packet, where an orderly end takes three; either will do
	}
	stay, leave := context.WithTimeout(s.cfg.Context, knockStay)
	defer leave()
	context.AfterFunc(stay, func() { _ = conn.Close() }) // nothing was written
	if _, err = conn.Read(make([]byte, 1)); stay.Err() != nil {
		return nil
	}
	return err
}
