package check

import (
	"cmp"
	"errors"
	"net"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
)

// reportRefusals makes a read fail after the peer has answered "port unreachable". Go turns that off on each UDP socket.
func reportRefusals(conn *net.UDPConn) error {
	raw, err := conn.SyscallConn()
	if err != nil {
		return err
	}
	var errOption error
	err = raw.Control(func(socket uintptr) {
		on, returned := uint32(1), uint32(0)
		errOption = windows.WSAIoctl(windows.Handle(socket), windows.SIO_UDP_CONNRESET,
			(*byte)(unsafe.Pointer(&on)), uint32(unsafe.Sizeof(on)), nil, 0, &returned, nil, 0)
	})
	return cmp.Or(err, errOption)
}

var sawRefusal atomic.Bool

// seesRefusals reports whether [reportRefusals] has an effect, by trying a closed port of this host.
// Wine accepts the option and ignores it.
func seesRefusals() bool {
	if !sawRefusal.Load() && errors.Is(askClosedPort(), windows.WSAECONNRESET) {
		sawRefusal.Store(true)
	}
	return sawRefusal.Load()
}

func askClosedPort() error {
	port, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return err
	}
	conn, err := net.DialUDP("udp4", nil, port.LocalAddr().(*net.UDPAddr))
	_ = port.Close() // nothing was written
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := errors.Join(reportRefusals(conn), conn.SetDeadline(time.Now().Add(time.Second))); err != nil {
		return err
	}
	return exchange(conn)
}
