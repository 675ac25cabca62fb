package pace

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// boundUnsent makes writes wait while limit bytes have not been sent, and reports whether it could. Bytes in
// flight do not count, so the kernel still sizes the send buffer for the path. A limit of 0 ends that.
func boundUnsent(conn *net.TCPConn, limit int) bool {
	raw, err := conn.SyscallConn()
	if err != nil {
		return false
	}
	var refused error
	err = raw.Control(func(fd uintptr) {
		refused = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, limit)
	})
	return err == nil && refused == nil
}

// pathOf reads TCP_INFO; see tcp(7).
func pathOf(conn *net.TCPConn) (p pathState) {
	raw, err := conn.SyscallConn()
	if err != nil {
		return p
	}
	_ = raw.Control(func(fd uintptr) { // it fails only if the connection is closed
		if info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO); err == nil {
			p.queue = time.Duration(info.Rtt-min(info.Min_rtt, info.Rtt)) * time.Microsecond
			p.acked = info.Bytes_acked
			p.moving = info.Unacked > 0 && time.Duration(info.Last_ack_recv)*time.Millisecond < PartTimeout/2
		}
	})
	return p
}
