//go:build unix

package udp

import "syscall"

const flagTruncated = syscall.MSG_TRUNC

// isTooLong is for systems that report a truncated datagram as an error.
func isTooLong(error) bool { return false }

// peerErrnos are the errors of a read that come from an ICMP message about a datagram that was sent
// before. Such an error concerns one peer; the socket still works.
var peerErrnos = []syscall.Errno{
	syscall.ECONNREFUSED, syscall.ECONNRESET, syscall.EHOSTUNREACH, syscall.ENETUNREACH,
	syscall.EHOSTDOWN, syscall.EMSGSIZE, syscall.EPROTO, syscall.ENOPROTOOPT, syscall.EACCES, syscall.EPERM,
}

// memoryErrnos say that the system had no room to receive, or no network for the moment: worth a
// retry, but not at once.
var memoryErrnos = []syscall.Errno{syscall.ENOBUFS, syscall.ENOMEM, syscall.ENETDOWN}

func granted(fd uintptr) (b Buffers, err error) {
	if b.Receive, err = syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVBUF); err != nil {
		return b, err
	}
	b.Send, err = syscall.GetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_SNDBUF)
	return b, err
}
