//go:build unix && !linux

package httpapi

import (
	"errors"
	"net"
	"syscall"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/agent/httpapi/internal/pace"
)

// A large send buffer would hide how long a client has stopped reading.
func TestTheSystemHoldsLittleOfAnAnswer(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	reader, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	conn, err := Bound(l).Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	raw, err := conn.(*boundConn).Conn.Conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	size := 0
	var refused error
	err = raw.Control(func(fd uintptr) {
		size, refused = syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_SNDBUF)
	})
	if err := errors.Join(err, refused); err != nil || size > 2*pace.SendBuffer { // Linux doubles it
		t.Errorf("%d bytes, want %d: %v", size, pace.SendBuffer, err)
	}
}
