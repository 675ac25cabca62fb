package datadir

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"
)

// openAfterCrash opens a directory in which a crashed run has left a heardFile, unless that is nil.
func openAfterCrash(t *testing.T, file []byte) *Dir {
	t.Helper()
	dir := t.TempDir()
	err := os.WriteFile(filepath.Join(dir, fenceFile), nil, 0o600)
	if err == nil && file != nil {
		err = os.WriteFile(filepath.Join(dir, heardFile), file, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	d, err := Open(dir, owner, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.Close(nil) })
	return d
}

func heardFileOf(d *Dir) []byte {
	file, _ := os.ReadFile(filepath.Join(d.cfg.Dir, heardFile))
	return file
}

func saveSome(d *Dir) { d.SavePosition(time.Minute, func() []byte { return []byte("position") }) }

// The file is not synced, so a power cut may leave a part of it.
func TestOnlyAWholePositionReplacesTheMarker(t *testing.T) {
	d := openAfterCrash(t, nil)
	saveSome(d)
	file := heardFileOf(d)
	for size := range len(file) + 1 {
		if next := openAfterCrash(t, file[:size]); next.MissedMessages != (size < len(file)) {
			t.Errorf("with %d of %d bytes, the run gets the marker: %t", size, len(file), next.MissedMessages)
		}
	}
}

func TestTheLastPositionIsKeptForItsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := openAfterCrash(t, nil)
		for range 2 {
			saveSome(d)
			time.Sleep(59 * time.Second)
		}
		if heardFileOf(d) == nil {
			t.Error("the first position has ended the time of the second")
		}
		time.Sleep(2 * time.Second)
		if heardFileOf(d) != nil {
			t.Error("the position is still there")
		}
	})
}

// A program may start its next node in the same process, and the directory then belongs to that node.
func TestCloseDecidesWhichPositionStays(t *testing.T) {
	for _, last := range [][]byte{nil, []byte("last")} {
		synctest.Test(t, func(t *testing.T) {
			d := openAfterCrash(t, nil)
			saveSome(d)
			if err := d.Close(last); err != nil {
				t.Fatal(err)
			}
			saveSome(d)
			time.Sleep(time.Hour)
			if got := d.takeHeard(); string(got) != string(last) {
				t.Errorf("got %q, want %q", got, last)
			}
		})
	}
}
