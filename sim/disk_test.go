package sim_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/sim"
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
	put("during")
	if err := lab.Node(0).Sync(t.Context()); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Sync returns %v", err)
	}
	if survives("during") || !survives("before") {
		t.Error("the disk has changed while it hung")
	}
	put("later")
	lab.After(time.Second, func() { lab.ResumeDisk(0) })
	must(t, lab.Node(0).Sync(t.Context()))
	if !survives("later") {
		t.Error("a write is lost after Sync")
	}
}
