package datadir

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/base/errno"
	"github.com/hearsay-gossip/hearsay/internal/disk/snapshot"
	"github.com/hearsay-gossip/hearsay/internal/lab/powercut"
	"github.com/hearsay-gossip/hearsay/seal"
)

func mustSucceed(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func oneRecord(payload string) records { return recordsOf(slices.Values([][]byte{[]byte(payload)})) }

// wantPayloads checks the concatenated payloads of the log in a subdirectory of dir.
func wantPayloads(t *testing.T, dir, sub, want string) {
	t.Helper()
	r, payloads, _, err := openRecords(Config{FS: snapshot.OS(), Dir: dir, Owner: owner, Logger: slog.New(slog.DiscardHandler)}, sub)
	mustSucceed(t, err)
	defer r.Close()
	if got := string(bytes.Join(payloads, nil)); got != want {
		t.Errorf("%s has %q, want %q", sub, got, want)
	}
}

func TestRealLogsSurviveAPowerCut(t *testing.T) {
	disk := powercut.New(t)
	d, err := Open(disk.Dir, owner, slog.New(slog.DiscardHandler))
	mustSucceed(t, err)
	defer d.Close(nil) //nolint:errcheck // it only unlocks the directory
	services, _, err := d.OpenServices()
	mustSucceed(t, err)
	defer services.Close()
	for sub, log := range map[string]*snapshot.Log{factsDir: d.Facts.store, servicesDir: services.store} {
		mustSucceed(t, log.Save(oneRecord("a")))
		wantPayloads(t, disk.Cut(), sub, "a")
		mustSucceed(t, log.Append(oneRecord("b")))
		wantPayloads(t, disk.Cut(), sub, "ab")
		finish, err := log.Compact(oneRecord("c"), oneRecord("ABC"))
		mustSucceed(t, err)
		wantPayloads(t, disk.Cut(), sub, "abc")
		mustSucceed(t, finish())
		wantPayloads(t, disk.Cut(), sub, "ABC")
	}
}

func TestFactsThatWereGivenUpStayAsideAfterAPowerCut(t *testing.T) {
	disk := powercut.New(t)
	d, err := Open(disk.Dir, owner, slog.New(slog.DiscardHandler))
	mustSucceed(t, err)
	mustSucceed(t, d.Facts.store.Save(oneRecord("a")))
	mustSucceed(t, d.Close(nil))
	mustSucceed(t, moveFacts(d.cfg, filepath.Join(disk.Dir, "aside")))
	wantPayloads(t, disk.Cut(), factsDir, "")
	wantPayloads(t, disk.Cut(), filepath.Join("aside", factsDir), "a")
}

func TestANewNodeKeySurvivesAPowerCut(t *testing.T) {
	disk := powercut.New(t)
	_, err := Identity(filepath.Join(disk.Dir, "data"))
	mustSucceed(t, err)
	_, err = seal.LoadIdentity(filepath.Join(disk.Cut(), "data"))
	mustSucceed(t, err)
}

// A probe that only reached the page cache would succeed on a disk that hangs.
func TestAProbeReachesTheDisk(t *testing.T) {
	disk := powercut.New(t)
	d, err := Open(disk.Dir, owner, slog.New(slog.DiscardHandler))
	mustSucceed(t, err)
	mustSucceed(t, d.Probe())
	mustSucceed(t, errno.SyncDir(disk.Dir))
	if got, err := os.ReadFile(filepath.Join(disk.Cut(), probeFile)); len(got) == 0 {
		t.Errorf("the probe was not synced: %v", err)
	}
	mustSucceed(t, d.Close(nil))
}
