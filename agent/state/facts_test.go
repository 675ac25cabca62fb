package state

import (
	"errors"
	"iter"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hearsay-gossip/hearsay/snapshot"
	"github.com/hearsay-gossip/hearsay/snapshot/snapshottest"
)

func openFacts(t *testing.T, disk snapshot.FS) (*FactsKeeper, string) {
	t.Helper()
	k, records, err := OpenFacts(Config{FS: disk, Dir: "data", Owner: owner, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	return k, strings.Join(slices.Collect(func(yield func(string) bool) {
		for _, r := range records {
			if !yield(string(r)) {
				return
			}
		}
	}), " ")
}

// exported returns records that share one buffer, as those of a node do.
func exported(records ...string) func() iter.Seq[[]byte] {
	return func() iter.Seq[[]byte] {
		return func(yield func([]byte) bool) {
			var b []byte
			for _, r := range records {
				if b = append(b[:0], r...); !yield(b) {
					return
				}
			}
		}
	}
}

func TestSharedFactsSurviveARestart(t *testing.T) {
	disk := snapshottest.NewDisk(1)
	k, found := openFacts(t, disk)
	if found != "" {
		t.Errorf("a new directory holds %q", found)
	}
	k.Run(exported("writes", "more", "context"))
	if err := k.Close(); err != nil {
		t.Fatal(err)
	}
	disk.Reboot()
	if _, found = openFacts(t, disk); found != "writes more context" {
		t.Errorf("found %q", found)
	}
}

// The agent uses the part of a damaged file before the damage: the cluster has the rest.
func TestDamagedFactsAreThoseBeforeTheDamage(t *testing.T) {
	disk := snapshottest.NewDisk(1)
	k, _ := openFacts(t, disk)
	k.Run(exported("writes", "more", "context"))
	if err := k.Close(); err != nil {
		t.Fatal(err)
	}
	disk.Reboot()
	for _, name := range disk.Names() {
		if whole, err := disk.Content(name); err == nil && strings.Contains(name, "snapshot-") {
			disk.Replace(name, whole[:len(whole)-20])
		}
	}
	if _, found := openFacts(t, disk); found != "writes more" {
		t.Errorf("found %q", found)
	}
}

func TestAFullDiskIsReportedAndUsedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &fillable{Disk: snapshottest.NewDisk(1)}
		k, _ := openFacts(t, disk)
		k.Run(exported("writes"))
		disk.full.Store(true)
		if err := k.Flush(t.Context()); !errors.Is(err, snapshot.ErrDegraded) || k.Problem() == "" {
			t.Errorf("flush to a full disk: %v, problem %q", err, k.Problem())
		}
		disk.full.Store(false)
		time.Sleep(retryMax)
		synctest.Wait()
		if done, _ := k.Saves(); done != 1 || k.Problem() != "" {
			t.Errorf("%d saves after the disk recovered, problem %q", done, k.Problem())
		}
		if err := k.Close(); err != nil {
			t.Error(err)
		}
	})
}

// slowDisk takes a second for each file.
type slowDisk struct{ *snapshottest.Disk }

func (s slowDisk) Create(name string) (snapshot.File, error) {
	time.Sleep(time.Second)
	return s.Disk.Create(name)
}

func TestSlowSavesAreRare(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, _ := openFacts(t, slowDisk{snapshottest.NewDisk(1)})
		k.Run(exported("writes"))
		for range 1000 {
			k.Touch()
			time.Sleep(100 * time.Millisecond)
		}
		if done, _ := k.Saves(); done < 9 || done > 11 {
			t.Errorf("%d saves of a second each in 100 seconds, want 10", done)
		}
		if err := k.Close(); err != nil {
			t.Error(err)
		}
	})
}
