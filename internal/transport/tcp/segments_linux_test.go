package tcp

import (
	"net"
	"syscall"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/transport/mss"
	"github.com/hearsay-gossip/hearsay/transport"
)

func TestSmallSegmentsHoldAtBothEnds(t *testing.T) {
	e, err := Listen(t.Context(), "127.0.0.1:0", new(transport.Counters))
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	segmentOf := func(conn net.Conn, err error) (size int) {
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		raw, _ := conn.(*net.TCPConn).SyscallConn()
		_ = raw.Control(func(fd uintptr) { size, err = syscall.GetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG) })
		if err != nil {
			t.Fatal(err)
		}
		return size
	}
	if near, far := segmentOf(e.Dial(mss.WithSmall(t.Context()), e.Addr())), segmentOf(e.Accept()); max(near, far) > mss.Small {
		t.Errorf("segments of %d and %d bytes", near, far)
	}
	if size := segmentOf(e.Dial(t.Context(), e.Addr())); size <= mss.Small {
		t.Errorf("the next connection has segments of %d bytes", size)
	}
}
