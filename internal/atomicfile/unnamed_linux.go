package atomicfile

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"
)

// createUnnamed returns a file that gets its name when link is called; nil if that is not possible, as on NFS.
func createUnnamed(name string) (draft *os.File, link func() error) {
	// A sandbox may allow the file and refuse the link. An empty file shows that before any work is lost.
	trial, link := openUnnamed(name)
	if trial == nil || errors.Join(link(), trial.Close()) != nil || os.Remove(name) != nil {
		return nil, nil
	}
	return openUnnamed(name)
}

// openUnnamed follows the description of O_TMPFILE in open(2).
func openUnnamed(name string) (f *os.File, link func() error) {
	fd, err := unix.Open(filepath.Dir(name), unix.O_TMPFILE|unix.O_RDWR|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return nil, nil
	}
	return os.NewFile(uintptr(fd), name), func() error {
		return os.NewSyscallError("linkat", unix.Linkat(unix.AT_FDCWD, "/proc/self/fd/"+strconv.Itoa(fd), unix.AT_FDCWD, name, unix.AT_SYMLINK_FOLLOW))
	}
}
