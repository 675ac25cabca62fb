package mss

import (
	"cmp"
	"syscall"
)

// CanLimit says whether [Limit] works on this system.
const CanLimit = true

// Limit returns the Control function of a dialer whose connection has a maximum segment
// size. The size is announced in the SYN, so it holds in both directions.
func Limit(size int) func(network, address string, c syscall.RawConn) error {
	return func(_, _ string, c syscall.RawConn) error {
		var refused error
		err := c.Control(func(fd uintptr) {
			refused = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, size)
		})
		return cmp.Or(err, refused)
	}
}
