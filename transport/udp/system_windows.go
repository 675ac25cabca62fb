package udp

import (
	"errors"
	"syscall"

	"golang.org/x/sys/windows"
)

// Numbers of winsock2.h that package syscall does not name.
const (
	wsaeMsgSize     = syscall.Errno(10040)
	wsaeNetDown     = syscall.Errno(10050)
	wsaeNetUnreach  = syscall.Errno(10051)
	wsaeNetReset    = syscall.Errno(10052)
	wsaeNoBufs      = syscall.Errno(10055)
	wsaeConnRefused = syscall.Errno(10061)
	wsaeHostUnreach = syscall.Errno(10065)
)

const flagTruncated = 0x100 // MSG_TRUNC of winsock2.h

// isTooLong reports whether a read failed because the datagram did not fit.
func isTooLong(err error) bool { return errors.Is(err, wsaeMsgSize) }

// peerErrnos are the errors of a read that come from an ICMP message about a datagram that was sent
// before. Such an error concerns one peer; the socket still works. Windows reports one for every
// datagram to a closed port (WSAECONNRESET).
var peerErrnos = []syscall.Errno{syscall.WSAECONNRESET, wsaeNetReset, wsaeConnRefused, wsaeNetUnreach, wsaeHostUnreach}

// memoryErrnos say that the system had no room to receive, or no network for the moment: worth a
// retry, but not at once.
var memoryErrnos = []syscall.Errno{wsaeNoBufs, wsaeNetDown}

func granted(fd uintptr) (b Buffers, err error) {
	if b.Receive, err = windows.GetsockoptInt(windows.Handle(fd), windows.SOL_SOCKET, windows.SO_RCVBUF); err != nil {
		return b, err
	}
	b.Send, err = windows.GetsockoptInt(windows.Handle(fd), windows.SOL_SOCKET, windows.SO_SNDBUF)
	return b, err
}
