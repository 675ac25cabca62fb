package doctor

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// InMemory reports whether a directory is on a file system that loses its files when the host restarts.
func InMemory(dir string) bool {
	var s syscall.Statfs_t
	if syscall.Statfs(dir, &s) != nil {
		return false
	}
	kind := uint32(s.Type) // the field is signed on some systems
	return kind == unix.TMPFS_MAGIC || kind == unix.RAMFS_MAGIC
}
