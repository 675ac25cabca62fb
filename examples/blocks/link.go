package main

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay/transport"
)

// uplink is a transport whose streams share a bandwidth for what they send. Blocks travel in streams.
type uplink struct {
	transport.Transport
	mbit int

	mu   sync.Mutex
	free time.Time // when all that was written has passed
}

// Streams take turns with segment bytes. A link that was idle may catch up by slack, since sleeps are too long.
const (
	segment = 8 << 10
	slack   = 2 * time.Millisecond
)

// timeFor returns how long some bytes take on a link.
func timeFor(bytes, mbit int) time.Duration {
	return time.Duration(bytes) * 8 * time.Microsecond / time.Duration(mbit)
}

// pass waits until some bytes have passed the link.
func (u *uplink) pass(bytes int) {
	u.mu.Lock()
	if earliest := time.Now().Add(-slack); u.free.Before(earliest) {
		u.free = earliest
	}
	u.free = u.free.Add(timeFor(bytes, u.mbit))
	passed := u.free
	u.mu.Unlock()
	time.Sleep(time.Until(passed))
}

// Dial implements [transport.Transport].
func (u *uplink) Dial(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	return u.limit(u.Transport.Dial(ctx, to))
}

// Accept implements [transport.Transport].
func (u *uplink) Accept() (net.Conn, error) { return u.limit(u.Transport.Accept()) }

func (u *uplink) limit(conn net.Conn, err error) (net.Conn, error) {
	if err != nil {
		return nil, err
	}
	return stream{conn, u}, nil
}

type stream struct {
	net.Conn
	link *uplink
}

// Write implements [net.Conn].
func (s stream) Write(b []byte) (written int, err error) {
	for written < len(b) && err == nil {
		n := min(len(b)-written, segment)
		s.link.pass(n)
		n, err = s.Conn.Write(b[written : written+n])
		written += n
	}
	return written, err
}
