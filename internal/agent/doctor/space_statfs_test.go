//go:build linux || darwin || freebsd

package doctor

import (
	"path/filepath"
	"testing"
)

func TestTheFreeSpaceOfARealDirectoryIsKnown(t *testing.T) {
	dir := t.TempDir()
	if free, known := freeSpace(dir); !known || free <= 0 {
		t.Errorf("%.0f bytes are free, known: %t", free, known)
	}
	if _, known := freeSpace(filepath.Join(dir, "missing")); known {
		t.Error("the free space of a missing directory is known")
	}
}
