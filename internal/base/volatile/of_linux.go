package volatile

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// Of returns where a directory is, if that is a volatile place.
func Of(dir string) Place {
	var s syscall.Statfs_t
	if syscall.Statfs(dir, &s) != nil {
		return None
	}
	switch uint32(s.Type) { // the field is signed on some systems
	case unix.TMPFS_MAGIC, unix.RAMFS_MAGIC:
		return Memory
	case unix.OVERLAYFS_SUPER_MAGIC:
		return Container
	}
	return None
}
