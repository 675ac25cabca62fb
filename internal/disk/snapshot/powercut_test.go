package snapshot_test

import (
	"path/filepath"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/internal/lab/powercut"
)

func TestARealSnapshotSurvivesAPowerCut(t *testing.T) {
	disk := powercut.New(t)
	s, _, _, err := snapshot.OpenLog(snapshot.OS(), filepath.Join(disk.Dir, "a", "b"), identity)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	mustSave(t, s, numbered(1))
	after, records, report, err := snapshot.OpenLog(snapshot.OS(), filepath.Join(disk.Cut(), "a", "b"), identity)
	if err != nil {
		t.Fatal(err)
	}
	defer after.Close()
	if found, whole := number(records); found != 1 || !whole {
		t.Errorf("found state %d, want 1; report %+v", found, report)
	}
}
