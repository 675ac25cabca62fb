package diskspace

import (
	"cmp"
	"syscall"
)

// blockSize returns the unit of the counts. Bsize is the best size of a transfer, which virtiofs and some other FUSE file systems
// make hundreds of times as large.
func blockSize(s *syscall.Statfs_t) int64 {
	return int64(cmp.Or(s.Frsize, s.Bsize)) //nolint:unconvert // the types differ between architectures
}
