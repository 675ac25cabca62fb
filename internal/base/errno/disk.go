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
	return IsFull(err) || errors.Is(err, syscall.EROFS) || errors.Is(err, syscall.EIO)
}

// IsFull reports whether err comes from a disk or a quota that has no room.
func IsFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) || (runtime.GOOS == "windows" && errors.Is(err, windowsDiskFull))
}

// Rewound is the error of a write to a full disk, after which the file ends where it did at its last sync. The
// caller may write the same bytes again from there.
type Rewound struct{ Err error }

// Error implements error.
func (r Rewound) Error() string { return r.Err.Error() }

// Unwrap returns the error of the disk.
func (r Rewound) Unwrap() error { return r.Err }
