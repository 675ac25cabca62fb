package snapshot_test

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot/snapshottest"
)

// FuzzSnapshot replaces the newer snapshot by any bytes, over an undamaged older one. OpenLog must then succeed, or refuse
// with a named error. Unless the bytes begin with a whole snapshot, the older state comes first. The next Save repairs
// the directory.
func FuzzSnapshot(f *testing.F) {
	disk := snapshottest.NewDisk(1)
	s, _, _, err := snapshot.OpenLog(disk, dir, identity)
	if err != nil {
		f.Fatal(err)
	}
	for _, seed := range []byte{1, 2} {
		if err := s.Save(slices.Values(small(seed))); err != nil {
			f.Fatal(err)
		}
	}
	whole, err := disk.Content(file(4))
	if err != nil {
		f.Fatal(err)
	}
	f.Add(whole)
	f.Add(whole[:70])
	f.Add(append(slices.Clone(whole[:56]), 0xff, 0xff, 0xff, 0xff, 1))
	f.Add(append(slices.Clone(whole), 0))
	f.Add([]byte{})

	f.Fuzz(func(t *testing.T, broken []byte) {
		disk := disk.Copy(1)
		disk.Replace(file(4), broken)
		s, records, report, err := snapshot.OpenLog(disk, dir, identity)
		if errors.Is(err, snapshot.ErrFormat) || errors.Is(err, snapshot.ErrIdentity) {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		encoded, err := snapshot.Encode(identity, 4, records)
		isWhole := err == nil && bytes.HasPrefix(broken, encoded)
		if !isWhole && (len(records) < 3 || !equal(records[:3], small(1)) || len(report.Damaged) == 0) {
			t.Fatalf("records %v, report %+v", records, report)
		}
		if err := s.Save(slices.Values(records)); err != nil {
			t.Fatal(err)
		}
		if err := s.Close(); err != nil {
			t.Fatal(err)
		}
		_, again, report, err := snapshot.OpenLog(disk, dir, identity)
		if err != nil || report.Lost() || !equal(again, records) {
			t.Fatalf("not healed: %v, report %+v", err, report)
		}
	})
}
