package errno

import (
	"errors"
	"runtime"
	"syscall"
)

// windowsDiskFull is ERROR_DISK_FULL. Other systems use the number for something else.
const windowsDiskFull = syscall.Errno(112)

// IsDiskFault reports whether err comes from a disk that is full, read-only or broken. That can happen to
// any host at any time, unlike a wrong path or wrong permissions.
func IsDiskFault(err error) bool {
	for _, fault := range []syscall.Errno{syscall.ENOSPC, syscall.EDQUOT, syscall.EROFS, syscall.EIO} {
		if errors.Is(err, fault) {
			return true
		}
	}
	return runtime.GOOS == "windows" && errors.Is(err, windowsDiskFull)
}
