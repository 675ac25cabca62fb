//go:build darwin || freebsd

package diskspace

import "syscall"

// blockSize returns the unit of the counts.
func blockSize(s *syscall.Statfs_t) int64 { return int64(s.Bsize) }
