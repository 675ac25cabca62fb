package errno

import (
	"errors"
	"os"
	"runtime"
	"syscall"
)

// SyncDir makes the entries of a directory durable. It is no error if the file system cannot be asked for
// that, as on some network and FUSE file systems: they decide by themselves. On Windows, [Rename] is durable instead.
func SyncDir(dir string) error {
	if runtime.GOOS == "windows" {
		return nil
	}
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(unlessRefused(d.Sync()), d.Close())
}

func unlessRefused(err error) error {
	if errors.Is(err, syscall.EINVAL) || errors.Is(err, syscall.EBADF) || errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}
