// Package bubble has the steps from which package hearsaytest builds its clusters in virtual time. Tests that need more
// control over a node than that package gives use them directly.
package bubble

import (
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"time"
)

// Addr returns the address of the i-th host, with the default port of a node.
func Addr(i int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, byte(i >> 8), byte(i)}), 7946)
}

// Patience is how long Await waits. It is more than the longest suspicion of ten members.
const Patience = 2 * time.Minute

// Await lets time pass until a condition holds, and reports whether that has happened within [Patience]. Before each look it
// calls settle, which waits until the other goroutines are blocked.
func Await(settle func(), holds func() bool) bool {
	const step = 10 * time.Millisecond
	for range Patience / step {
		settle()
		if holds() {
			return true
		}
		time.Sleep(step)
	}
	return false
}

// CopyDisk copies a directory with its permissions. For the data directory of a node whose goroutines are all blocked,
// the copy is what the end of its process would leave. The target may exist.
func CopyDisk(target, source string) error {
	if err := os.CopyFS(target, os.DirFS(source)); err != nil {
		return err
	}
	return fs.WalkDir(os.DirFS(source), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		return os.Chmod(filepath.Join(target, path), info.Mode().Perm())
	})
}
