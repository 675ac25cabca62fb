//go:build unix

package tcp

import (
	"errors"
	"syscall"
)

// Taken reports whether err means that another socket uses the port.
func Taken(err error) bool { return errors.Is(err, syscall.EADDRINUSE) }

// passingErrnos are the temporary errors of accept(2), after which the listener still works: the
// first connection in the backlog has failed, or the process or the host is short of a resource.
var passingErrnos = []error{
	syscall.ECONNABORTED, syscall.ECONNRESET, syscall.EPROTO, syscall.EINTR,
	syscall.EMFILE, syscall.ENFILE, syscall.ENOBUFS, syscall.ENOMEM,
	syscall.ENETDOWN, syscall.ENETUNREACH, syscall.EHOSTDOWN, syscall.EHOSTUNREACH,
	syscall.EPERM, // Linux: a firewall rule forbade this connection
}
