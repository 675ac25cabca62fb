//go:build darwin || dragonfly || freebsd || linux || netbsd || openbsd

package snapshot

import (
	"path/filepath"
	"syscall"
	"testing"
)

func TestACopyOfTheDescriptorDoesNotKeepTheLock(t *testing.T) {
	name := filepath.Join(t.TempDir(), lockName)
	first, err := OS().Lock(name)
	if err != nil {
		t.Fatal(err)
	}
	inherited, err := syscall.Dup(int(first.(locked).file.Fd())) // as a child process has until it calls exec
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = syscall.Close(inherited) }()
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	second, err := OS().Lock(name)
	if err != nil {
		t.Fatal(err)
	}
	second.Close()
}
