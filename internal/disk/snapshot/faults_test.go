package snapshot_test

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"syscall"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot/snapshottest"
)

func TestALogNeedsNoSnapshotAfterTheDiskWasFull(t *testing.T) {
	disk, w := worked(t, "ss")
	files := disk.Names()
	disk.SetFull(true)
	for range 20 {
		if err := w.save(); !errors.Is(err, syscall.ENOSPC) || !errors.Is(err, snapshot.ErrDegraded) {
			t.Fatalf("a save on a full disk returns %v", err)
		}
	}
	none := slices.Values([]snapshot.Record(nil))
	if err := w.log.Append(none); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("without further changes: %v", err)
	}
	disk.SetFull(false)
	if err := w.ack(w.log.Append(none)); err != nil || !slices.Equal(disk.Names(), files) {
		t.Errorf("with room again: %v; files %q, were %q", err, disk.Names(), files)
	}
	disk.Reboot()
	mustOpenLog(t, w, disk)
}

func TestALogKeepsOnlySoManyRefusedChanges(t *testing.T) {
	disk, w := worked(t, "ss")
	disk.SetFull(true)
	w.size = 300_000
	for range 5 {
		if err := w.save(); !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("a save on a full disk returns %v", err)
		}
	}
	if err := w.log.Append(w.change()); !errors.Is(err, snapshot.ErrNoBase) || len(disk.Names()) != 2 {
		t.Errorf("after 3 MB: %v; files %q", err, disk.Names())
	}
	disk.SetFull(false)
	saveTimes(t, w, 2)
	disk.Reboot()
	mustOpenLog(t, w, disk)
}

func TestLogLosesNothingAcknowledgedIfAnyWritesFindTheDiskFull(t *testing.T) {
	for at := range 24 {
		for seed := range uint64(12) {
			disk, w := snapshottest.NewDisk(seed), &writer{size: 700}
			mustOpenLog(t, w, disk)
			full := slices.Repeat([]error{syscall.ENOSPC}, 1+int(seed%3))
			disk.Fail(snapshottest.Write, append(make([]error, at), full...)...)
			if seed >= 6 {
				disk.CrashAt(10 + 3*at + int(seed))
			}
			_ = errors.Join(w.save(), w.save(), w.save(), w.work(), w.save(), w.save())
			disk.Reboot()
			if err := w.open(disk); err != nil {
				t.Fatalf("write %d, random seed %d: %v", at, seed, err)
			}
		}
	}
}

// metered is a disk that notes the most bytes that one sync had to write.
type metered struct {
	*snapshottest.Disk
	most int
}

type meteredFile struct {
	snapshot.File
	disk     *metered
	unsynced int
}

func (d *metered) Create(name string) (snapshot.File, error) {
	f, err := d.Disk.Create(name)
	return &meteredFile{File: f, disk: d}, err
}

func (d *metered) Append(name string) (snapshot.File, error) {
	f, err := d.Disk.Append(name)
	return &meteredFile{File: f, disk: d}, err
}

func (f *meteredFile) Write(b []byte) (int, error) {
	f.unsynced += len(b)
	return f.File.Write(b)
}

func (f *meteredFile) Sync() error {
	f.disk.most, f.unsynced = max(f.disk.most, f.unsynced), 0
	return f.File.Sync()
}

func TestNoSyncHasToWriteAWholeLargeFile(t *testing.T) {
	disk, w := &metered{Disk: snapshottest.NewDisk(1)}, &writer{size: 100_000}
	mustOpenLog(t, w, disk)
	for _, save := range []func([]snapshot.Record) error{
		func([]snapshot.Record) error { return w.log.Save(slices.Values(w.state)) },
		func(changes []snapshot.Record) error { return w.log.Append(slices.Values(changes)) },
	} {
		var changes []snapshot.Record
		for range 25 {
			changes = slices.AppendSeq(changes, w.change())
		}
		if err := w.ack(save(changes)); err != nil || disk.most > 2_500_000 {
			t.Errorf("one sync wrote %d bytes of 5 MB; error %v", disk.most, err)
		}
	}
	disk.Reboot()
	mustOpenLog(t, w, disk)
}

// scratched is a disk on which the bytes from..to of one file cannot be read.
type scratched struct {
	*snapshottest.Disk
	name     string
	from, to int64
	failures int
}

type scratchedFile struct {
	*bytes.Reader
	disk *scratched
}

func (d *scratched) Open(name string) (io.ReadCloser, error) {
	if name != d.name {
		return d.Disk.Open(name)
	}
	b, err := d.Content(name)
	return scratchedFile{bytes.NewReader(b), d}, err
}

func (f scratchedFile) Read(b []byte) (int, error) {
	switch at := f.Size() - int64(f.Len()); {
	case at < f.disk.from:
		b = b[:min(int64(len(b)), f.disk.from-at)]
	case at < f.disk.to:
		f.disk.failures++
		return 0, syscall.EIO
	}
	return f.Reader.Read(b)
}

func (scratchedFile) Close() error { return nil }

func TestUnreadableBlocksCostOnlyTheRecordsNearThem(t *testing.T) {
	const block, batches = 4096, 500
	intact, w := snapshottest.NewDisk(1), &writer{size: 1000}
	mustOpenLog(t, w, intact)
	for range batches {
		w.change()
	}
	saveTimes(t, w, batches)
	for name, c := range map[string]struct {
		generation         int
		from, to           int64
		mayLose, mayFailAt int
	}{
		"a block of changes":     {3, 5 * block, 6 * block, 6, 1},
		"the header of changes":  {3, 0, block, 6, 1},
		"a block of a snapshot":  {2, 5 * block, 6 * block, 6, 1},
		"100 blocks":             {3, 5 * block, 105 * block, 460, 35},
		"all changes from there": {3, 5 * block, 1 << 40, 2 * batches, 45},
	} {
		disk := &scratched{Disk: intact.Copy(1), name: file(c.generation), from: c.from, to: c.to}
		_, records, report, err := snapshot.OpenLog(disk, dir, identity)
		if lost := len(w.state) - len(records); err != nil || lost == 0 || lost > c.mayLose || disk.failures > c.mayFailAt {
			t.Errorf("%s: %d records are lost after %d failed reads; error %v", name, lost, disk.failures, err)
		}
		isCause := func(d snapshot.Damage) bool { return errors.Is(d, syscall.EIO) && d.Offset == c.from }
		if !report.Lost() || !slices.ContainsFunc(report.Damaged, isCause) {
			t.Errorf("%s: report %+v", name, report)
		}
	}
}
