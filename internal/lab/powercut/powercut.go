// Package powercut shows what a power cut would leave of a real directory.
//
// Crash tests on a fake disk cannot tell whether the code for the real disk calls fsync. Neither can
// killing a process, because the kernel keeps its writes. This package therefore observes the system calls.
// It needs Linux with seccomp notifications, but no privileges.
package powercut

import (
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
)

// Disk records what has been synced in a temporary directory.
type Disk struct {
	// Dir is the directory. It is empty at first.
	Dir string

	t      testing.TB
	mu     sync.Mutex
	synced []version // oldest first
}

// version is the state of a file or directory when it was synced.
type version struct {
	info    os.FileInfo
	content []byte        // of a file
	entries []os.FileInfo // of a directory
}

// New starts to record the syncs of the calling goroutine, which must be the test's own. Syncs of other
// goroutines do not count. If the system cannot report syncs, New skips the test.
func New(t testing.TB) *Disk {
	t.Helper()
	d := &Disk{Dir: t.TempDir(), t: t}
	observeSyncs(t, func(path string) {
		if err := d.record(path); err != nil {
			t.Errorf("record a sync: %v", err)
		}
	})
	return d
}

func (d *Disk) record(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	// While the file is open, no other file can get its inode number. Registering the cleanup last orders it after the reads.
	defer d.t.Cleanup(func() { _ = f.Close() })
	var v version
	if v.info, err = f.Stat(); err != nil {
		return err
	}
	if v.info.IsDir() {
		v.entries, err = f.Readdir(0)
	} else {
		v.content, err = os.ReadFile(path)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.synced = append(d.synced, v)
	return err
}

// Cut returns the path of a copy of Dir in which each file and directory is as it was at its last sync,
// or empty if it was never synced.
func (d *Disk) Cut() string {
	d.t.Helper()
	to := d.t.TempDir()
	root, err := os.Stat(d.Dir)
	if err == nil {
		err = d.restore(root, to)
	}
	if err != nil {
		d.t.Fatal(err)
	}
	return to
}

func (d *Disk) restore(file os.FileInfo, to string) error {
	v := d.lastSynced(file)
	if !file.IsDir() {
		return os.WriteFile(to, v.content, file.Mode())
	}
	if err := os.MkdirAll(to, file.Mode()); err != nil {
		return err
	}
	for _, entry := range v.entries {
		if err := d.restore(entry, filepath.Join(to, entry.Name())); err != nil {
			return err
		}
	}
	return nil
}

func (d *Disk) lastSynced(file os.FileInfo) version {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, v := range slices.Backward(d.synced) {
		if os.SameFile(v.info, file) {
			return v
		}
	}
	return version{}
}
