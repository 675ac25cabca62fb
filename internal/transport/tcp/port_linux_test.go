package tcp

import (
	"net"
	"syscall"
	"testing"

	"github.com/hearsay-gossip/hearsay/transport"
)

// A stream has no port before it connects; the option stays with its socket.
func TestDialedStreamsChooseTheirPortLate(t *testing.T) {
	var ends [2]*Endpoint
	for i := range ends {
		e, err := Listen(t.Context(), "127.0.0.1:0", &transport.Counters{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = e.Close() })
		ends[i] = e
	}
	conn, err := ends[0].Dial(t.Context(), ends[1].addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	raw, err := conn.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	if err := raw.Control(func(fd uintptr) {
		if late, err := syscall.GetsockoptInt(int(fd), syscall.IPPROTO_IP, ipBindAddressNoPort); late != 1 || err != nil {
			t.Errorf("IP_BIND_ADDRESS_NO_PORT is %d, %v", late, err)
		}
	}); err != nil {
		t.Error(err)
	}
}
