//go:build unix

package httpapi

import (
	"errors"
	"net"
	"runtime"
	"syscall"
	"testing"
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
	check(t, reader.(*net.TCPConn).SetReadBuffer(unsentMax/4))
	conn, err := Bound(l).Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	raw, err := conn.(*boundConn).Conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	check(t, raw.Control(func(fd uintptr) {
		size, err := syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_SNDBUF)
		if runtime.GOOS == "linux" && size == 2*unsentMax { // Linux doubles what it is given
			t.Error("the send buffer is fixed, which makes long links slow")
		}
		held := 0
		for part := make([]byte, partMax); err == nil; {
			var n int
			n, err = syscall.Write(int(fd), part)
			held += max(n, 0)
		}
		if !errors.Is(err, syscall.EAGAIN) || held > 3*unsentMax {
			t.Errorf("both ends hold %d bytes: %v", held, err)
		}
	}))
}
