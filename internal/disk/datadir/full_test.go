package datadir

import (
	"errors"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot/snapshottest"
)

// tight is a disk that counts the files that are begun, and has no room for them while it is full.
type tight struct {
	*snapshottest.Disk
	full  atomic.Bool
	files atomic.Int64
}

func (d *tight) Create(name string) (snapshot.File, error) {
	d.files.Add(1)
	if d.full.Load() {
		d.Fail(snapshottest.Write, syscall.ENOSPC)
	}
	return d.Disk.Create(name)
}

func TestWritersDoNotRepeatASnapshotThatDoesNotFit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &tight{Disk: snapshottest.NewDisk(1)}
		cfg := configOf(disk, "data")
		r, l := openList(t, cfg)
		disk.full.Store(true)
		l.add(costlySnapshot)
		for range 100 {
			l.add(1)
			if err := r.Flush(t.Context()); !errors.Is(err, syscall.ENOSPC) {
				t.Fatalf("flush to a full disk: %v", err)
			}
			time.Sleep(SaveDelay / 20)
		}
		if files := disk.files.Load(); files != 5 {
			t.Errorf("%d snapshots were tried in five seconds", files)
		}
		disk.full.Store(false)
		flush(t, r)
		wantSaved(t, r, cfg, 101)
	})
}
