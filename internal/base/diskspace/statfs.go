//go:build linux || darwin || freebsd

package diskspace

import "syscall"

func of(dir string) (Space, error) {
	var s syscall.Statfs_t
	err := syscall.Statfs(dir, &s)
	return spaceOf(&s), err
}

func spaceOf(s *syscall.Statfs_t) Space {
	block := blockSize(s)
	return Space{Free: max(0, int64(s.Bavail)) * block, Total: int64(s.Blocks) * block}
}
