package httpapi

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"testing"
	"time"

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
	check(t, reader.(*net.TCPConn).SetReadBuffer(pace.SendBuffer/4))
	conn, err := Bound(l).Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	raw, err := conn.(*boundConn).Conn.Conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	check(t, raw.Control(func(fd uintptr) {
		size, err := syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_SNDBUF)
		if size == 2*pace.SendBuffer { // Linux doubles what it is given
			t.Error("the send buffer is fixed, which makes long links slow")
		}
		held := 0
		for part := make([]byte, pace.PartMax); err == nil; {
			var n int
			n, err = syscall.Write(int(fd), part)
			held += max(n, 0)
		}
		if !errors.Is(err, syscall.EAGAIN) || held > 3*pace.SendBuffer {
			t.Errorf("both ends hold %d bytes: %v", held, err)
		}
	}))
}

func TestTheSystemDropsAnAnswerThatHasTimedOut(t *testing.T) {
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	check(t, err)
	defer l.Close()
	for size, want := range map[int]error{pace.PartMax: syscall.ECONNRESET, pace.AlertMax: nil} {
		reader, err := new(net.Dialer).DialContext(t.Context(), "tcp", l.Addr().String())
		check(t, err)
		conn, err := Bound(l).Accept()
		check(t, err)
		check(t, conn.SetWriteDeadline(time.Unix(1, 0)))
		if _, err := conn.Write(make([]byte, size)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("the write returns %v", err)
		}
		check(t, conn.Close())
		if _, err := io.ReadAll(reader); !errors.Is(err, want) {
			t.Errorf("after a write of %d bytes the reader gets %v, want %v", size, err, want)
		}
		check(t, reader.Close())
	}
}
