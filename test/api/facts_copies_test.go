package api

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/hearsaytest"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
)

// trio is three real or simulated nodes, of which the first one writes.
type trio struct {
	nodes   [3]AnyNode
	saved   func(Dot) int
	pass    func(time.Duration)
	isolate func(i int)
	heal    func()
	after   func(time.Duration, func())
}

func onBothTrios(t *testing.T, disks bool, test func(*testing.T, trio)) {
	others := func(i int) []int { return []int{(i + 1) % 3, (i + 2) % 3} }
	t.Run("real", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := hearsaytest.New(t, hearsaytest.Options{Nodes: 3, Disks: disks, Latency: 5 * time.Millisecond})
			time.Sleep(10 * time.Second)
			test(t, trio{
				[3]AnyNode{c.Node(0), c.Node(1), c.Node(2)},
				c.Node(0).Saved, time.Sleep,
				func(i int) { c.Partition([]int{i}, others(i)) }, c.Heal, func(d time.Duration, f func()) { time.AfterFunc(d, f) },
			})
		})
	})
	t.Run("simulated", func(t *testing.T) {
		lab := sim.New(t, sim.Options{Nodes: 3, KeepDisk: disks})
		lab.Advance(10 * time.Second)
		test(t, trio{
			[3]AnyNode{lab.Node(0), lab.Node(1), lab.Node(2)},
			lab.Node(0).Saved, lab.Advance,
			func(i int) { lab.Cut([]int{i}, others(i)) }, lab.Heal, lab.After,
		})
	})
}

// lastDot returns the dot of the last write that the node of f has made.
func lastDot(t *testing.T, f Facts) Dot {
	t.Helper()
	dot, err := f.On(Terms{NoSync: true}).Put(t.Context(), "marker", "")
	mustSucceed(t, err)
	dot.Seq--
	return dot
}

func TestEveryWriteWithCopiesIsVisibleEverywhereAndOnThatManyDisks(t *testing.T) {
	testsize.Medium(t)
	onBothTrios(t, true, func(t *testing.T, c trio) {
		for name, call := range everyWrite {
			for _, want := range []struct {
				terms Terms
				disks int
			}{{Terms{Copies: 1}, 1}, {Terms{Copies: 2, NoSync: true}, 2}, {Terms{Copies: -7, Lease: true}, 3}} {
				prefix := fmt.Sprint(name, want.disks)
				f := c.nodes[0].Facts(prefix)
				fillEveryType(t, f)
				mustSucceed(t, errorOf(f.Confirm(t.Context())), call(t.Context(), f.On(want.terms)))
				for i, n := range c.nodes {
					if got := entriesOf(n.Facts(prefix)); got != entriesOf(f) {
						t.Errorf("%s with %+v: node %d has %s", name, want.terms, i, got)
					}
				}
				if got := c.saved(lastDot(t, c.nodes[0].Facts(""))); got != want.disks {
					t.Errorf("%s with %+v: on %d disks", name, want.terms, got)
				}
			}
		}
	})
}

func TestPutAllTakesTheCopiesOfItsWrites(t *testing.T) {
	testsize.Medium(t)
	onBothTrios(t, true, func(t *testing.T, c trio) {
		f := c.nodes[0].Facts("")
		for _, want := range [][3]int{{0, 2, 2}, {2, 1, 2}, {-1, 2, 3}} {
			mustSucceed(t, putAll(t.Context(), f, FactWrite{Key: "a", Terms: Terms{Copies: want[0]}}, FactWrite{Key: "b", Terms: Terms{Copies: want[1]}}))
			if got := c.saved(lastDot(t, f)); got != want[2] {
				t.Errorf("copies %d and %d: on %d disks", want[0], want[1], got)
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := putAll(ctx, f.On(Terms{Copies: -1}), FactWrite{Key: "a", Terms: Terms{Copies: 4}}); !errors.Is(err, ErrUnsaved) {
			t.Errorf("four copies among three members: %v", err)
		}
	})
}

func TestASilentMemberFailsOnlyTheWriteThatNeedsItsDisk(t *testing.T) {
	testsize.Medium(t)
	onBothTrios(t, true, func(t *testing.T, c trio) {
		f := c.nodes[0].Facts("")
		c.isolate(2)
		mustSucceed(t, errorOf(f.On(Terms{Copies: 2}).Put(t.Context(), "k", "two")))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		dot, err := f.On(Terms{Copies: 3}).Put(ctx, "k", "three")
		if now, _ := c.nodes[1].Facts("").Get("k"); !errors.Is(err, ErrUnsaved) || !errors.Is(err, context.DeadlineExceeded) || now.Dot != dot {
			t.Errorf("the write %v returns %v, and another member has %+v", dot, err, now)
		}
	})
}

func TestARepeatedDeletionWaitsForTheCopiesOfTheFirst(t *testing.T) {
	testsize.Medium(t)
	onBothTrios(t, true, func(t *testing.T, c trio) {
		f := c.nodes[0].Facts("").On(Terms{Copies: 3})
		mustSucceed(t, errorOf(f.Put(t.Context(), "a/k", "v")))
		c.isolate(2)
		for want := 1; want >= 0; want-- {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			deleted, err := f.DeleteBelow(ctx, "a/")
			cancel()
			if deleted != want || !errors.Is(err, ErrUnsaved) {
				t.Errorf("DeleteBelow = %d, %v; want %d and ErrUnsaved", deleted, err, want)
			}
		}
	})
}

func TestAWriteToAllDisksWaitsWhileItsNodeIsCutOff(t *testing.T) {
	testsize.Medium(t)
	onBothTrios(t, true, func(t *testing.T, c trio) {
		f := c.nodes[0].Facts("").On(Terms{Copies: -1})
		c.isolate(0)
		c.pass(time.Minute)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := f.Put(ctx, "k", "alone"); !errors.Is(err, ErrUnsaved) {
			t.Errorf("a node that is cut off takes itself for all members: %v", err)
		}
		c.after(5*time.Second, c.heal)
		dot, err := f.Put(t.Context(), "k", "healed")
		if err != nil || c.saved(dot) < 2 {
			t.Errorf("after the partition: on %d disks, %v", c.saved(dot), err)
		}
	})
}

func TestCopiesFailWithoutDataDirectories(t *testing.T) {
	onBothTrios(t, false, func(t *testing.T, c trio) {
		for copies, want := range map[int]error{1: ErrUnsaved, 2: ErrUnsaved, -1: nil} {
			dot, err := c.nodes[0].Facts("").On(Terms{Copies: copies}).Put(t.Context(), "k", "v")
			if now, _ := c.nodes[2].Facts("").Get("k"); !errors.Is(err, want) || now.Dot != dot {
				t.Errorf("%d copies: %v, and another member has %+v", copies, err, now)
			}
		}
	})
}

func TestADeletionWithCopiesIsWrittenAlthoughTheKeyHasNoValue(t *testing.T) {
	lab := sim.New(t, sim.Options{Nodes: 3, KeepDisk: true})
	lab.Advance(10 * time.Second)
	if dot, err := lab.Node(0).Facts("").On(Terms{Copies: 2}).Delete(t.Context(), "k"); err != nil || lab.Node(0).Saved(dot) != 2 {
		t.Errorf("the deletion %v is on %d disks: %v", dot, lab.Node(0).Saved(dot), err)
	}
}

func TestAWriteWithCopiesCannotWaitInASimulatedHandler(t *testing.T) {
	lab := sim.New(t, sim.Options{Nodes: 2, KeepDisk: true})
	var err error
	lab.Node(0).After(10*time.Second, func() { _, err = lab.Node(0).Facts("").On(Terms{Copies: 2}).Put(t.Context(), "k", "v") })
	lab.Advance(time.Minute)
	if _, found := lab.Node(1).Facts("").Get("k"); !found || !errors.Is(err, ErrUnsaved) || !errors.Is(err, sim.ErrWouldWait) {
		t.Errorf("found is %t, and the write returns %v", found, err)
	}
}
