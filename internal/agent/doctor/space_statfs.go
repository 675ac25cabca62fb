//go:build linux || darwin || freebsd

package doctor

import "syscall"

// freeSpace returns how many bytes a user other than root may still write to a directory.
func freeSpace(dir string) (bytes float64, known bool) {
	var s syscall.Statfs_t
	if syscall.Statfs(dir, &s) != nil || s.Blocks == 0 { // some network file systems report no size
		return 0, false
	}
	return float64(s.Bavail) * float64(s.Bsize), true
}
