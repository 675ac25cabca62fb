package sim_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/sim"
	"github.com/hearsay-gossip/hearsay/view"
)

func TestFactsOutliveTheWholeClusterOnlyOnDisks(t *testing.T) {
	t.Parallel()
	for _, keep := range []bool{false, true} {
		lab := sim.New(t, sim.Options{Nodes: 3, KeepDisk: keep})
		if _, err := lab.Node(0).Facts("app").Put(t.Context(), "mode", "dark"); err != nil {
			t.Fatal(err)
		}
		if err := lab.Node(0).Sync(t.Context()); keep && err != nil || !keep && !errors.Is(err, sim.ErrNoDataDir) {
			t.Errorf("disks %t: Sync returns %v", keep, err)
		}
		lab.Advance(5 * time.Second)
		for i := range 3 {
			lab.Kill(i)
		}
		lab.WipeDisk(2)
		for i, want := range []bool{keep, keep, false} {
			if _, found := lab.Start(i).Facts("app").Get("mode"); found != want {
				t.Errorf("disks %t: node %d starts with the fact: %t", keep, i, found)
			}
		}
		lab.Advance(5 * time.Second)
		if _, found := lab.Node(2).Facts("app").Get("mode"); found != keep {
			t.Errorf("disks %t: the wiped node gets the fact: %t", keep, found)
		}
	}
}

func TestAHungDiskKeepsOnlyWhatItHadBefore(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 1, KeepDisk: true})
	put := func(key string) { must(t, done(lab.Node(0).Facts("").Put(t.Context(), key, "x"))) }
	survives := func(key string) bool {
		_, found := lab.Restart(0).Facts("").Get(key)
		return found
	}
	put("before")
	lab.HangDisk(0)
	began := lab.Now()
	for range 2 {
		dot, err := lab.Node(0).Facts("").Put(t.Context(), "during", "x")
		if !errors.Is(err, view.ErrUnsaved) || dot == (sim.Dot{}) || lab.Now()-began != 8*time.Second {
			t.Errorf("after %v Put returns %v, %v", lab.Now()-began, dot, err)
		}
	}
	if err := lab.Node(0).Sync(t.Context()); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Sync returns %v", err)
	}
	if survives("during") || !survives("before") {
		t.Error("the disk has changed while it hung")
	}
	lab.After(time.Second, func() { lab.ResumeDisk(0) })
	put("later")
	if !survives("later") {
		t.Error("a write that has waited for the disk is lost")
	}
}

func TestAHandlerWritesWithoutLettingTimePass(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 1, KeepDisk: true})
	putInHandler := func() (err error) {
		lab.Node(0).After(0, func() { _, err = lab.Node(0).Facts("").Put(t.Context(), "k", "x") })
		lab.Advance(time.Millisecond)
		return err
	}
	must(t, putInHandler())
	if _, found := lab.Restart(0).Facts("").Get("k"); !found {
		t.Error("the write of a handler is lost")
	}
	lab.HangDisk(0)
	if err := putInHandler(); !errors.Is(err, view.ErrUnsaved) {
		t.Errorf("with a disk that hangs, Put returns %v", err)
	}
}

func TestACrashLosesTheLastWritesOfOtherMembers(t *testing.T) {
	t.Parallel()
	for _, isReplicated := range []bool{false, true} {
		lab := sim.New(t, sim.Options{Nodes: 2, KeepDisk: true})
		lab.Advance(time.Minute)
		dot, err := lab.Node(0).Facts("").Put(t.Context(), "k", "x")
		must(t, err)
		_, err = lab.Node(0).Facts("").Confirm(t.Context())
		must(t, err)
		if isReplicated {
			must(t, lab.Node(0).WaitReplicated(t.Context(), dot, 2))
		}
		lab.Kill(0)
		if _, found := lab.Restart(1).Facts("").Get("k"); found != isReplicated {
			t.Errorf("WaitReplicated was called: %t; the second disk has the write: %t", isReplicated, found)
		}
	}
}
