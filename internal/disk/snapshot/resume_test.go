package snapshot_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot/snapshottest"
)

func TestChangesFollowACrashWithoutASnapshot(t *testing.T) {
	for name, last := range map[string]func(*writer, *snapshottest.Disk){
		"after a batch": func(*writer, *snapshottest.Disk) {},
		"in a batch": func(w *writer, d *snapshottest.Disk) {
			d.CrashAt(1)
			_ = w.save()
		},
		"after a failed sync": func(w *writer, d *snapshottest.Disk) {
			d.Fail(snapshottest.Sync, syscall.EIO)
			_ = w.save()
		},
		"in a compaction": func(w *writer, d *snapshottest.Disk) {
			d.Fail(snapshottest.Create, syscall.ENOSPC)
			_ = w.compact(false)
		},
	} {
		for seed := range uint64(16) {
			disk, w := snapshottest.NewDisk(seed), &writer{size: 700}
			if err := errors.Join(w.open(disk), w.save(), w.save()); err != nil {
				t.Fatal(err)
			}
			last(w, disk)
			if seed%2 == 0 {
				disk.Kill()
			} else {
				disk.Reboot()
			}
			// An empty batch acknowledges all that was read, and a loss of power must then keep that.
			for _, save := range []func() error{func() error { return w.ack(w.log.Append(slices.Values([]snapshot.Record{}))) }, w.save, w.save} {
				if err := w.open(disk); err != nil || !w.log.Based() {
					t.Fatalf("%s, random seed %d: the log wants a snapshot: %v", name, seed, err)
				}
				if err := save(); err != nil {
					t.Fatalf("%s, random seed %d: %v", name, seed, err)
				}
				disk.Reboot()
			}
			if err := errors.Join(w.open(disk), w.work()); err != nil {
				t.Errorf("%s, random seed %d: %v", name, seed, err)
			}
		}
	}
}

func TestChangesFollowACrashOnTheRealDisk(t *testing.T) {
	path, w := t.TempDir(), &writer{size: 700}
	for life := range 4 {
		log, records, report, err := snapshot.OpenLog(snapshot.OS(), path, identity)
		if err != nil || !equal(records, w.state) || report.Lost() || log.Based() != (life > 0) {
			t.Fatalf("life %d: %d records of %d, %+v, %v", life, len(records), len(w.state), report, err)
		}
		w.log = log
		if err := errors.Join(w.save(), w.save()); err != nil {
			t.Fatal(err)
		}
		image := filepath.Join(t.TempDir(), "image") // it has the filler of the open file
		if err := errors.Join(os.CopyFS(image, os.DirFS(path)), log.Close()); err != nil {
			t.Fatal(err)
		}
		path = image
	}
	if names, _ := filepath.Glob(filepath.Join(path, "snapshot-*")); len(names) != 2 {
		t.Errorf("want one snapshot and one file of changes: %q", names)
	}
}
