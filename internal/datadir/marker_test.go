package datadir

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/crashloop"
)

// openWith opens a directory in which a crashed run has left some files.
func openWith(t *testing.T, files map[string][]byte) *Dir {
	t.Helper()
	dir := t.TempDir()
	err := os.WriteFile(filepath.Join(dir, fenceFile), nil, 0o600)
	for name, text := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), text, 0o600))
	}
	d, errOpen := Open(dir, owner, slog.New(slog.DiscardHandler))
	if err := errors.Join(err, errOpen); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = d.Close(nil) })
	return d
}

func hasMarkerFile(d *Dir) bool {
	_, err := os.Stat(filepath.Join(d.cfg.Dir, markerFile))
	return err == nil
}

// The file is not synced, so a power cut may leave it empty.
func TestADamagedMarkerFileCountsNoRuns(t *testing.T) {
	for text, want := range map[string]bool{"": true, "\x02\x02": true, "\x02": false} {
		if d := openWith(t, map[string][]byte{markerFile: []byte(text)}); d.MissedMessages != want {
			t.Errorf("with the file %q, the run gets the marker: %t", text, d.MissedMessages)
		}
	}
}

func TestARunThatKnowsWhatItHasHeardGetsNoMarker(t *testing.T) {
	d := openWith(t, nil)
	if err := d.saveHeard([]byte("heard")); err != nil {
		t.Fatal(err)
	}
	heard, err := os.ReadFile(filepath.Join(d.cfg.Dir, heardFile))
	if err != nil {
		t.Fatal(err)
	}
	if openWith(t, map[string][]byte{heardFile: heard}).MissedMessages {
		t.Error("the run gets the marker")
	}
}

func TestTheLastReceiptOfTheMarkerCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := openWith(t, nil)
		for range 2 {
			d.NoteMarker()
			time.Sleep(crashloop.Soon - time.Second)
		}
		if !hasMarkerFile(d) {
			t.Error("the first receipt has ended the time of the second")
		}
	})
}

// A program may start its next node in the same process, and the directory then belongs to that node.
func TestAClosedDirectoryLeavesTheMarkerFileAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		before, after := openWith(t, nil), openWith(t, nil)
		before.NoteMarker()
		if err := errors.Join(before.Close(nil), after.Close(nil)); err != nil {
			t.Fatal(err)
		}
		after.NoteMarker()
		if hasMarkerFile(after) {
			t.Error("a receipt after Close was recorded")
		}
		time.Sleep(2 * crashloop.Soon)
		if !hasMarkerFile(before) {
			t.Error("a receipt before Close was removed")
		}
	})
}
