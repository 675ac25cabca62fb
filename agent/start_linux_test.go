package agent

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/client"
	"github.com/hearsay-gossip/hearsay/client/api"
	"github.com/hearsay-gossip/hearsay/internal/agent/catalog"
	"github.com/hearsay-gossip/hearsay/internal/lab/launch"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// smallDisk mounts a file system of its own, which needs root.
func smallDisk(t *testing.T) (dir string, remount func(flags uintptr, options string)) {
	t.Helper()
	dir = t.TempDir()
	if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=1m,nr_inodes=200"); err != nil {
		t.Skipf("cannot mount a tmpfs: %v", err)
	}
	t.Cleanup(func() { must(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	return dir, func(flags uintptr, options string) {
		must(t, syscall.Mount("tmpfs", dir, "tmpfs", syscall.MS_REMOUNT|flags, options))
	}
}

func TestAnAgentStartsOnADiskThatCannotBeWrittenAndHeals(t *testing.T) {
	for _, fault := range []string{"full", "read-only"} {
		t.Run(fault, func(t *testing.T) {
			dir, remount := smallDisk(t)
			cfg := config("a", secret(t))
			cfg.DataDir = filepath.Join(dir, "data")
			a := start(t, cfg)
			must(t, a.catalog.Register(catalog.Registration{Service: catalog.Service{Name: "api"}}, false))
			before := a.node.Self()
			stop(t, a)

			must(t, os.Remove(filepath.Join(cfg.DataDir, diagnosisFile))) // a start would free its room
			filler := filepath.Join(dir, "filler")
			must(t, os.Mkdir(filler, 0o700))
			if fault == "read-only" {
				remount(syscall.MS_RDONLY, "")
			}
			for i := range 200 { // until neither blocks nor inodes are left
				_ = os.WriteFile(filepath.Join(filler, string(rune('A'+i))), make([]byte, 64<<10), 0o600)
			}
			cfg.AuditLog = filepath.Join(dir, "audit.log")
			a = start(t, cfg)
			self, sight := a.node.Self(), a.sight()
			if self.ID != before.ID || self.Epoch <= before.Epoch || idsOf(a) != "api" || sight.DiskFailure == "" || sight.AuditFailure == "" {
				t.Errorf("%+v after %+v; services %q; disk %q; audit log %q", self, before, idsOf(a), sight.DiskFailure, sight.AuditFailure)
			}

			remount(0, "")
			must(t, os.RemoveAll(filler))
			must(t, a.disk.probe(), a.disk.state.Flush(t.Context()), a.disk.facts.Flush(t.Context()), a.disk.services.Flush(t.Context()))
			a.audit.Retry()
			if sight = a.sight(); sight.DiskFailure+sight.AuditFailure != "" || !exists(filepath.Join(cfg.DataDir, diagnosisFile)) {
				t.Errorf("later: disk %q; audit log %q; or %s is missing", sight.DiskFailure, sight.AuditFailure, diagnosisFile)
			}
			stop(t, a)
		})
	}
}

func TestAnIdleAgentNoticesAFullDisk(t *testing.T) {
	dir, _ := smallDisk(t)
	cfg := config("a", secret(t))
	cfg.DataDir = filepath.Join(dir, "data")
	a := start(t, cfg)
	must(t, a.disk.probe())
	filler := filepath.Join(dir, "filler")
	_ = os.WriteFile(filler, make([]byte, 2<<20), 0o600) // it does not fit
	if err := a.disk.probe(); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("the probe: %v", err)
	}
	must(t, os.Remove(filler), a.disk.probe())
	stop(t, a)
}

func TestRunReportsAFullDiskAfterALeave(t *testing.T) {
	dir, _ := smallDisk(t)
	cfg := config("a", secret(t))
	cfg.DataDir = filepath.Join(dir, "data")
	err := Run(t.Context(), cfg, func(a *Agent) {
		_ = os.WriteFile(filepath.Join(dir, "filler"), make([]byte, 2<<20), 0o600) // it does not fit
		_, err := a.node.Facts("").On(hearsay.Terms{NoSync: true}).Put(t.Context(), "unsaved", string(make([]byte, 256<<10)))
		must(t, err)
		_, err = clientOf(t, a).Leave(t.Context())
		must(t, err)
	})
	if !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("the last save: %v, want a full disk", err)
	}
}

func TestAStopOnAFullDiskFailsUnlessAnotherMemberHasTheData(t *testing.T) {
	for name, want := range map[string]error{"alone": syscall.ENOSPC, "with a peer": nil} {
		t.Run(name, func(t *testing.T) {
			dir, _ := smallDisk(t)
			key := secret(t)
			cfg := config("a", key)
			cfg.DataDir = filepath.Join(dir, "data")
			if want == nil {
				cfg.Seeds = []string{gossipOf(start(t, config("peer", key)))}
			}
			ctx, stopping := context.WithCancel(t.Context())
			err := Run(ctx, cfg, func(a *Agent) {
				defer stopping()
				must(t, a.node.WaitReady(ctx))
				_ = os.WriteFile(filepath.Join(dir, "filler"), make([]byte, 2<<20), 0o600) // it does not fit
				if _, err := a.Node().Facts("").Put(ctx, "unsaved", string(make([]byte, 256<<10))); !errors.Is(err, hearsay.ErrUnsaved) {
					t.Errorf("Put = %v, want ErrUnsaved", err)
				}
			})
			if !errors.Is(err, want) {
				t.Errorf("Run = %v, want %v", err, want)
			}
		})
	}
}

func TestALeaveIsRefusedWhileNoOtherDiskTakesTheData(t *testing.T) {
	testsize.Medium(t)
	dir, _ := smallDisk(t)
	key := secret(t)
	onFullDisk, cfg := config("peer", key), config("a", key)
	onFullDisk.DataDir = filepath.Join(dir, "data")
	peer := start(t, onFullDisk)
	cfg.Seeds, cfg.DataDir = []string{gossipOf(peer)}, t.TempDir()
	a := start(t, cfg)
	must(t, a.node.WaitReady(t.Context()))
	filler := filepath.Join(dir, "filler")
	_ = os.WriteFile(filler, make([]byte, 2<<20), 0o600) // it does not fit
	must(t, clientOf(t, a).Put(t.Context(), "order", make([]byte, 64<<10), client.Terms{}))
	if _, err := clientOf(t, a).Leave(t.Context()); client.ReasonOf(err) != api.ReasonOnlyCopy {
		t.Fatalf("Leave = %v, want a refusal", err)
	}

	must(t, os.Remove(filler), peer.disk.facts.Flush(t.Context()))
	must(t, launch.Await(t.Context(), patience, 100*time.Millisecond, func() error { // a has to hear that the disk works again
		_, err := clientOf(t, a).Leave(t.Context())
		return err
	}))
	stop(t, peer)
}

func TestAnAgentWithAFullDiskLeavesIfAnotherDiskTakesTheData(t *testing.T) {
	dir, _ := smallDisk(t)
	key := secret(t)
	healthy, cfg := config("peer", key), config("a", key)
	healthy.DataDir = t.TempDir()
	cfg.Seeds, cfg.DataDir = []string{gossipOf(start(t, healthy))}, filepath.Join(dir, "data")
	a := start(t, cfg)
	must(t, a.node.WaitReady(t.Context()))
	filler := filepath.Join(dir, "filler")
	_ = os.WriteFile(filler, make([]byte, 2<<20), 0o600) // it does not fit
	must(t, clientOf(t, a).Put(t.Context(), "order", make([]byte, 64<<10), client.Terms{}))
	_, err := clientOf(t, a).Leave(t.Context())
	must(t, err, os.Remove(filler))
	stop(t, a)
}

func TestADataDirectoryInMemoryIsAProblem(t *testing.T) {
	dir, _ := smallDisk(t)
	cfg := config("a", secret(t))
	cfg.DataDir = filepath.Join(dir, "data")
	isInMemory := func(f api.Finding) bool { return f.Code == api.ProblemDataInMemory }
	before, err := Diagnose(t.Context(), cfg)
	if err != nil || !slices.ContainsFunc(before.Findings, isInMemory) {
		t.Errorf("before the start: %+v, %v", before.Findings, err)
	}
	a := start(t, cfg)
	if list := a.listProblems(false); len(list) != 1 || list[0].Code != api.ProblemDataInMemory {
		t.Errorf("problems: %+v", list)
	}
	if running, err := a.doctor.Diagnose(t.Context()); err != nil || len(running.Findings) != 1 || !isInMemory(running.Findings[0]) {
		t.Errorf("while it runs: %+v, %v", running.Findings, err)
	}
}
