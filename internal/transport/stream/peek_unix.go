//go:build unix

package stream

import (
	"net"
	"syscall"
)

// watch returns a function that reports whether the other end of a connection has closed
// it, or sent something, which it never should. Without this check before each batch, the
// first batch after a peer's restart would be lost: TCP reports the loss only at the next
// write. A goroutine that waits in Read would notice as well, but would cost one goroutine
// a connection. The function does not wait and does not allocate.
func watch(conn net.Conn) (closedByPeer func() bool) {
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return func() bool { return false } // not a socket: Write reports the error
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return func() bool { return true }
	}
	var b [1]byte
	var readErr error
	look := func(fd uintptr) bool {
		_, readErr = syscall.Read(int(fd), b[:])
		return true // whatever happened, do not wait
	}
	return func() bool {
		if raw.Read(look) != nil {
			return true
		}
		return readErr != syscall.EAGAIN && readErr != syscall.EINTR
	}
}
