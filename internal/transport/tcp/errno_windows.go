package tcp

import (
	"errors"
	"syscall"
)

// Numbers of winsock2.h that package syscall does not name.
const (
	wsaeAccess    = syscall.Errno(10013)
	wsaeMFile     = syscall.Errno(10024)
	wsaeAddrInUse = syscall.Errno(10048)
	wsaeNetDown   = syscall.Errno(10050)
	wsaeNoBufs    = syscall.Errno(10055)
)

// Taken reports whether err means that another socket uses the port, or that the system has
// reserved it (Hyper-V reserves ranges of ports).
func Taken(err error) bool {
	return errors.Is(err, wsaeAddrInUse) || errors.Is(err, wsaeAccess)
}

// passingErrnos are the temporary errors of accept, after which the listener still works.
var passingErrnos = []error{
	syscall.WSAECONNABORTED, syscall.WSAECONNRESET,
	wsaeMFile, wsaeNetDown, wsaeNoBufs,
}
