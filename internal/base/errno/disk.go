package errno

import (
	"errors"
	"runtime"
	"slices"
	"syscall"
)

// windowsFull are ERROR_HANDLE_DISK_FULL, ERROR_DISK_FULL and ERROR_DISK_QUOTA_EXCEEDED. Other systems use these numbers
// for something else.
var windowsFull = []syscall.Errno{39, 112, 1295}

// IsDiskFault reports whether err comes from a disk that is full, read-only or broken. That can happen to
// any host at any time, unlike a wrong path or wrong permissions.
func IsDiskFault(err error) bool {
	return IsFull(err) || errors.Is(err, syscall.EROFS) || errors.Is(err, syscall.EIO)
}

// IsFull reports whether err comes from a disk or a quota that has no room.
func IsFull(err error) bool { return isFullOn(runtime.GOOS, err) }

func isFullOn(system string, err error) bool {
	is := func(target syscall.Errno) bool { return errors.Is(err, target) }
	return is(syscall.ENOSPC) || is(syscall.EDQUOT) || (system == "windows" && slices.ContainsFunc(windowsFull, is))
}

// Rewound is the error of a write to a full disk, after which the file ends where it did at its last sync. The
// caller may write the same bytes again from there.
type Rewound struct{ Err error }

// Error implements error.
func (r Rewound) Error() string { return r.Err.Error() }

// Unwrap returns the error of the disk.
func (r Rewound) Unwrap() error { return r.Err }
