package sim_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/copies"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
)

// writeLeniently writes at node 0 as an agent does by default. It returns the wait that has ended, and how long that took.
func writeLeniently(t *testing.T, lab *sim.Lab) (wait *core.Replicate, took time.Duration) {
	t.Helper()
	write, began := &core.Write{Change: facts.Change{Key: "key", Value: fmt.Sprint(lab.Now())}}, lab.Now()
	lab.Step(0, write)
	must(t, write.Err)
	wait = &core.Replicate{Dot: write.Dot, Members: 2, Lenient: true, Then: func() { took = lab.Now() - began }}
	lab.Step(0, wait)
	lab.AdvanceUntil(time.Minute, "the end of the wait", func() bool { return wait.Outcome != copies.Pending })
	return wait, took
}

func TestALenientWaitEndsWhenAllShowTheWriteAndTwoHaveSavedIt(t *testing.T) {
	t.Parallel()
	lab, requests := labWithCopies(t, 10, true)
	for range 20 {
		wait, _ := writeLeniently(t, lab)
		if shown := lab.MachineOf(0).Covered(wait.Dot); wait.Outcome != copies.Reached || wait.Disks != 2 || shown != 10 || wait.Lacking != nil {
			t.Fatalf("%d show the write: %+v", shown, wait)
		}
	}
	if len(requests.to) != 1 || requests.total() != 20 {
		t.Errorf("20 writes have asked %v", requests.to)
	}
}

func TestOnlyTheFirstLenientWaitIsHeldUpByAFault(t *testing.T) {
	t.Parallel()
	hang := func(nodes ...int) func(*sim.Lab) {
		return func(lab *sim.Lab) {
			for _, node := range nodes {
				lab.HangDisk(node)
			}
		}
	}
	for name, c := range map[string]struct {
		fault func(*sim.Lab)
		disks int
	}{
		"own disk hangs":        {hang(0), 2},
		"one other disk hangs":  {hang(1), 2},
		"the other disk hangs":  {hang(2), 2},
		"both other disks hang": {hang(1, 2), 1},
		"own and one disk hang": {hang(0, 1), 1},
		"cut off":               {func(lab *sim.Lab) { lab.Cut([]int{0}, []int{1, 2}) }, 1},
		"a member is silent":    {func(lab *sim.Lab) { lab.Pause(1) }, 2},
		"the other is silent":   {func(lab *sim.Lab) { lab.Pause(2) }, 2},
		"one silent, one hangs": {func(lab *sim.Lab) { lab.Pause(1); lab.HangDisk(2) }, 1},
		"one silent, own hangs": {func(lab *sim.Lab) { lab.Pause(1); lab.HangDisk(0) }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			lab, _ := labWithCopies(t, 3, true)
			writeLeniently(t, lab)
			c.fault(lab)
			within := 2100 * time.Millisecond // a second for the readers, and one for the disks
			for range 60 {
				if wait, took := writeLeniently(t, lab); wait.Outcome != copies.Reached || wait.Disks != c.disks || took > within {
					t.Fatalf("at %v, after %v: %+v", lab.Now(), took, wait)
				}
				within = 100 * time.Millisecond
				lab.Advance(250 * time.Millisecond)
			}
		})
	}
}

func TestALenientWaitFailsOnlyIfNoDiskTakesTheWrite(t *testing.T) {
	t.Parallel()
	lab, _ := labWithCopies(t, 3, true)
	for node := range 3 {
		lab.HangDisk(node)
	}
	if wait, _ := writeLeniently(t, lab); wait.Outcome != copies.Unsaved || wait.Disks != 0 {
		t.Errorf("all disks hang: %+v", wait)
	}
	for node := range 3 {
		lab.ResumeDisk(node)
	}
	lab.Advance(2 * time.Second)
	if wait, _ := writeLeniently(t, lab); wait.Outcome != copies.Reached || wait.Disks != 2 {
		t.Errorf("after the repair: %+v", wait)
	}
}

func TestALenientWaitSucceedsInAClusterWithoutDisks(t *testing.T) {
	t.Parallel()
	lab, _ := labWithCopies(t, 5, false)
	lab.Pause(4)
	for i := range 5 {
		wait, took := writeLeniently(t, lab)
		if wait.Outcome != copies.Reached || len(wait.Lacking) != 1 || took > 1100*time.Millisecond || (i > 0 && took > 100*time.Millisecond) {
			t.Fatalf("write %d took %v: %+v", i, took, wait)
		}
	}
}

func TestALenientWaitPrefersAFarZoneAndTakesOneRoundTrip(t *testing.T) {
	t.Parallel()
	const trip = 80 * time.Millisecond
	lab, requests := labInZones(t, "aaaabb")
	near, far := sim.Span(0, 4), sim.Span(4, 6)
	lab.SetPath(near, far, sim.Path{Delay: trip / 2})
	lab.SetPath(far, near, sim.Path{Delay: trip / 2})
	lab.Advance(2 * time.Minute)
	for range 10 {
		if wait, took := writeLeniently(t, lab); wait.Disks != 2 || wait.Lacking != nil || took > trip*3/2 {
			t.Fatalf("after %v: %+v", took, wait)
		}
	}
	if len(requests.to) != 1 || requests.holder() < 4 {
		t.Errorf("asked %v", requests.to)
	}
	lab.Cut(near, far)
	for i := range 20 {
		if wait, took := writeLeniently(t, lab); wait.Disks < 2 || (i > 0 && took > trip) {
			t.Fatalf("write %d without the far zone took %v: %+v", i, took, wait)
		}
		lab.Advance(250 * time.Millisecond)
	}
}

func TestASlowMemberIsNotAskedForTheSecondDisk(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	for _, path := range []sim.Path{{Delay: 300 * time.Millisecond}, {Queue: 300 * time.Millisecond}} {
		for _, fromStart := range []bool{false, true} {
			for slow := 1; slow < 3; slow++ {
				requests := &saveRequests{to: make(map[int]int)}
				lab := sim.New(t, sim.Options{Nodes: 3, KeepDisk: true, Meddle: requests})
				if !fromStart {
					lab.Advance(10 * time.Second)
					writeLeniently(t, lab)
				}
				lab.SetPath([]int{slow}, sim.Span(0, 3), path)
				lab.Advance(30 * time.Second)
				clear(requests.to)
				for range 20 {
					if wait, _ := writeLeniently(t, lab); wait.Disks != 2 {
						t.Fatalf("%+v", wait)
					}
				}
				if requests.to[slow] > 0 {
					t.Errorf("%+v at node %d, from the start %t: the writes have asked %v", path, slow, fromStart, requests.to)
				}
			}
		}
	}
}
