package pace

import (
	"net"

	"golang.org/x/sys/unix"
)

// boundUnsent makes writes wait while [SendBuffer] bytes have not been sent, and reports whether it could. Bytes in
// flight do not count, so the kernel still sizes the send buffer for the path.
func boundUnsent(conn *net.TCPConn) bool {
	raw, err := conn.SyscallConn()
	if err != nil {
		return false
	}
	var refused error
	err = raw.Control(func(fd uintptr) {
		refused = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, SendBuffer)
	})
	return err == nil && refused == nil
}
