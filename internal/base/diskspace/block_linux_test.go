package diskspace

import (
	"syscall"
	"testing"
)

func TestBlocksAreCountedInFragments(t *testing.T) {
	for _, s := range []syscall.Statfs_t{{Bsize: 1 << 20, Frsize: 4096}, {Bsize: 4096}} {
		s.Blocks, s.Bavail = 100, 10
		if got := spaceOf(&s); got != (Space{Free: 10 * 4096, Total: 100 * 4096}) {
			t.Errorf("with f_bsize %d and f_frsize %d: %+v", s.Bsize, s.Frsize, got)
		}
	}
}
