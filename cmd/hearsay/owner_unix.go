//go:build unix

package main

import (
	"os"
	"syscall"
)

// isOtherUsers reports whether a file is known to belong to another user.
func isOtherUsers(info os.FileInfo) bool {
	s, known := info.Sys().(*syscall.Stat_t)
	return known && int64(s.Uid) != int64(os.Geteuid())
}
