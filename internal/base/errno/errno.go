// Package errno recognises errors of sockets and directories on every system. On Windows, names such as
// syscall.EADDRINUSE are numbers that Go has made up, and sockets fail with those of Winsock.
package errno

import (
	"errors"
	"syscall"
)

// winsock has the numbers of winsock2.h. No other system uses them.
var winsock = map[syscall.Errno]syscall.Errno{
	syscall.EACCES:       10013,
	syscall.EINVAL:       10022,
	syscall.EMFILE:       10024,
	syscall.EMSGSIZE:     10040,
	syscall.EADDRINUSE:   10048,
	syscall.ECONNREFUSED: 10061,
}

// Is reports whether err wraps target, or the error of Winsock that means the same.
func Is(err error, target syscall.Errno) bool {
	same, known := winsock[target]
	return errors.Is(err, target) || known && errors.Is(err, same)
}
