package snapshot_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot/snapshottest"
)

// onRealDisk returns a writer that has saved a snapshot in a new working directory.
func onRealDisk(t *testing.T, size int) *writer {
	t.Helper()
	t.Chdir(t.TempDir())
	w := &writer{size: size}
	mustOpenLog(t, w, snapshot.OS())
	t.Cleanup(func() { _ = w.log.Close() })
	saveTimes(t, w, 1)
	return w
}

func saveTimes(t *testing.T, w *writer, times int) {
	t.Helper()
	for range times {
		if err := w.save(); err != nil {
			t.Fatal(err)
		}
	}
}

func readReal(t *testing.T, generation int) []byte {
	t.Helper()
	b, err := os.ReadFile(filepath.FromSlash(file(generation)))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestFewSmallBatchesChangeTheSizeOfTheFile(t *testing.T) {
	w, sizes := onRealDisk(t, 200), map[int]bool{}
	for range 60 {
		saveTimes(t, w, 1)
		sizes[len(readReal(t, 3))] = true
	}
	if len(sizes) > 4 {
		t.Errorf("60 batches gave the file %d sizes", len(sizes))
	}
}

func TestLargeBatchesGetNoFiller(t *testing.T) {
	w := onRealDisk(t, 50_000)
	saveTimes(t, w, 3)
	if size := len(readReal(t, 3)); size > 301_000 {
		t.Errorf("300,000 bytes of changes take %d", size)
	}
}

func TestAClosedFileHasNoFiller(t *testing.T) {
	fake, _ := worked(t, "sss")
	w := onRealDisk(t, 3)
	saveTimes(t, w, 2)
	if err := w.log.Close(); err != nil {
		t.Fatal(err)
	}
	if got, want := readReal(t, 3), content(t, fake, file(3)); !bytes.Equal(got, want) {
		t.Errorf("the file has %d bytes, want the %d of its frames", len(got), len(want))
	}
}

func TestFillerIsNoDamageWhereverACrashEndsTheContent(t *testing.T) {
	w := onRealDisk(t, 3)
	saveTimes(t, w, 1)
	before, acked := readReal(t, 3), w.acked
	saveTimes(t, w, 1)
	after := readReal(t, 3)
	open := func(changes []byte) ([]snapshot.Record, snapshot.Report) {
		disk := snapshottest.NewDisk(1)
		disk.Replace(file(2), readReal(t, 2))
		disk.Replace(file(3), changes)
		_, records, report, err := snapshot.OpenLog(disk, dir, identity)
		if err != nil {
			t.Fatal(err)
		}
		return records, report
	}
	for end := range 300 {
		records, report := open(append(after[:end:end], before[end:]...))
		if len(records) < acked || !equal(records, w.state[:len(records)]) || len(report.Damaged) > 0 {
			t.Fatalf("%d bytes written: %d records, report %+v", end, len(records), report)
		}
	}
	after[len(after)-1] = 0
	if records, report := open(after); !equal(records, w.state) || len(report.Damaged) != 1 || !errors.Is(report.Damaged[0], snapshot.ErrTail) {
		t.Errorf("something other than filler at the end: %d records, report %+v", len(records), report)
	}
}
