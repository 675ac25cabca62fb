//go:build unix

package secretfile

import (
	"io/fs"
	"os"
	"syscall"
)

func accessOf(f *os.File, info fs.FileInfo) (*access, error) {
	owner, group, known := ownerOf(info)
	if !known {
		return nil, nil //nolint:nilnil // nothing to tell from
	}
	a := &access{mode: info.Mode(), owner: owner, group: group, user: os.Geteuid(), groups: groups()}
	return a, a.refine(f)
}

func ownerOf(info fs.FileInfo) (user, group int, known bool) {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return 0, 0, false
	}
	return int(s.Uid), int(s.Gid), true
}
