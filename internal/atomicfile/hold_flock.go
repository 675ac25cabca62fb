//go:build darwin || dragonfly || freebsd || linux || netbsd || openbsd

package atomicfile

import (
	"errors"
	"os"
	"syscall"
)

// hold locks a draft until release is called or the process ends. sure is false if the file system has no
// locks, and taken is set if another has the lock or has removed the draft.
func hold(path string) (release func(), sure, taken bool) {
	f, err := os.OpenFile(path, os.O_RDWR|syscall.O_NOFOLLOW|syscall.O_NONBLOCK, 0)
	if err != nil {
		return func() {}, false, errors.Is(err, os.ErrNotExist)
	}
	err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	_, gone := os.Lstat(path)
	return func() { _ = f.Close() }, err == nil, errors.Is(err, syscall.EWOULDBLOCK) || errors.Is(gone, os.ErrNotExist)
}
