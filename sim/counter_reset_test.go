package sim_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
)

func hitsAt(lab *sim.Lab, node int) hearsay.Counter { return lab.Node(node).Facts("").Counter("hits") }

func hits(f sim.Facts) string { return fmt.Sprint(f.Counter("hits").Value()) }

// listedShares returns the shares of the counter as a backup has them.
func listedShares(f sim.Facts) string {
	var values []string
	for e := range f.Snapshot().Entries("hits") {
		values = append(values, e.Value)
	}
	slices.Sort(values)
	return strings.Join(values, " ")
}

// storedAt returns the parts and offsets of the counter at a node.
func storedAt(lab *sim.Lab, node int) (all []*facts.Entry) {
	lab.MachineOf(node).EachShared("hits", func(e *facts.Entry) bool {
		all = append(all, e)
		return true
	})
	return all
}

// requireExpiry fails the test unless the counter has some keys, and all of them expire.
func requireExpiry(t *testing.T, lab *sim.Lab) {
	t.Helper()
	if all := storedAt(lab, 0); len(all) == 0 || slices.ContainsFunc(all, func(e *facts.Entry) bool { return e.Expires() == 0 }) {
		t.Errorf("the counter has %d keys, and none or not all of them expire", len(all))
	}
}

// requireLastingOffset fails the test unless the counter has a part, and an offset that does not expire.
func requireLastingOffset(t *testing.T, lab *sim.Lab) {
	t.Helper()
	if all := storedAt(lab, 2); len(all) != 2 || all[1].Expires() != 0 {
		t.Errorf("the counter has %d keys, want a part and an offset that lasts as long", len(all))
	}
}

// requireNoKeys fails the test unless the counter takes no space at any node.
func requireNoKeys(t *testing.T, lab *sim.Lab) {
	t.Helper()
	lab.Advance(10 * time.Second)
	for _, n := range lab.Running() {
		for _, e := range storedAt(lab, n.Index()) {
			t.Errorf("node %d still stores %q", n.Index(), e.Key())
		}
	}
}

func TestAResetRemovesTheOldTotalOfANodeThatKeepsAdding(t *testing.T) {
	t.Parallel()
	for seed := range uint64(10) {
		lab := sim.New(t, sim.Options{Nodes: 3, Seed: seed + 1})
		must(t, done(hitsAt(lab, 1).Add(t.Context(), 1000)))
		lab.Advance(15 * time.Second) // until all nodes know that they are current
		for i := range 200 {
			lab.After(time.Duration(i)*100*time.Microsecond, func() { must(t, done(hitsAt(lab, 1).Add(t.Context(), 1))) })
		}
		lab.Advance(10 * time.Millisecond)
		unseen := 1200 - hitsAt(lab, 0).Value()
		must(t, done(hitsAt(lab, 0).Reset(t.Context())))
		lab.Advance(10 * time.Second)
		for i := range lab.Len() {
			if got := hitsAt(lab, i).Value(); got < 90 || got > unseen {
				t.Errorf("seed %d: node %d counts %d, but the reset had seen all additions except for %d", seed+1, i, got, unseen)
			}
		}
		must(t, done(hitsAt(lab, 2).Reset(t.Context())))
		requireNoKeys(t, lab)
	}
}

// resetWhileApart resets a counter of 1,000 while its only writer is cut off. That node then adds 7.
func resetWhileApart(t *testing.T, terms hearsay.Terms, cutBefore time.Duration) *sim.Lab {
	t.Helper()
	lab := sim.New(t, sim.Options{Nodes: 5, Seed: 1})
	counter := lab.Node(4).Facts("").On(terms).Counter("hits")
	must(t, done(counter.Add(t.Context(), 1000)))
	everywhere(lab, hits, "1000")
	lab.Cut(sim.Span(0, 4), sim.Span(4, 5))
	lab.Advance(cutBefore)
	must(t, done(hitsAt(lab, 0).Reset(t.Context())))
	lab.Advance(time.Minute)
	must(t, done(counter.Add(t.Context(), 7)))
	lab.Heal()
	everywhere(lab, hits, "7")
	return lab
}

func TestAResetKeepsOnlyWhatANodeBehindAPartitionAddsLater(t *testing.T) {
	t.Parallel()
	for _, cutBefore := range []time.Duration{0, 3 * time.Second, time.Minute} {
		lab := resetWhileApart(t, hearsay.Terms{}, cutBefore)
		everywhere(lab, listedShares, "7")
		requireLastingOffset(t, lab)
		must(t, done(hitsAt(lab, 4).Add(t.Context(), 2)))
		everywhere(lab, hits, "9")
		lab.Advance(time.Minute)
		if all := storedAt(lab, 0); len(all) != 1 { // a release without offsets then reads the same
			t.Errorf("the counter has %d keys after its writer has added again", len(all))
		}
		must(t, done(hitsAt(lab, 4).Reset(t.Context())))
		requireNoKeys(t, lab)
	}
}

func TestTheOldTotalDoesNotReturnWhileACounterWithATTLLasts(t *testing.T) {
	t.Parallel()
	lab := resetWhileApart(t, hearsay.Terms{TTL: 5 * time.Minute}, 0)
	requireExpiry(t, lab)
	for range 60 {
		lab.Advance(10 * time.Second)
		if got := hitsAt(lab, 0).Value(); got != 0 && got != 7 {
			t.Fatalf("the counter is %d at %v", got, lab.Now())
		}
	}
	everywhere(lab, listedShares, "")
}

func TestTheOffsetOfAnAdditionThatCrossesAResetIsPermanent(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 3, Seed: 1})
	must(t, done(hitsAt(lab, 1).Add(t.Context(), 1000)))
	everywhere(lab, hits, "1000")
	lab.SetPath(sim.Span(0, 1), sim.Span(1, 3), sim.Path{Delay: 50 * time.Millisecond})
	lab.After(20*time.Millisecond, func() { must(t, done(hitsAt(lab, 1).Add(t.Context(), 7))) })
	must(t, done(hitsAt(lab, 0).Reset(t.Context())))
	everywhere(lab, hits, "7")
	requireLastingOffset(t, lab)
}

func TestWhatAResetKeepsBesideAnUnrelatedFailureExpires(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 5, Seed: 1})
	must(t, done(hitsAt(lab, 1).Add(t.Context(), 1000)))
	everywhere(lab, hits, "1000")
	lab.Pause(4)
	must(t, done(lab.Node(0).Facts("").On(hearsay.Terms{Lease: true}).Counter("hits").Reset(t.Context())))
	lab.Resume(4)
	everywhere(lab, listedShares, "")
	for change := range lab.Node(1).Facts("").Watch(t.Context(), "hits") {
		if change.Kind == hearsay.ChangeMerged {
			t.Error("a new watch lists the counter")
		}
	}
	requireExpiry(t, lab)
	if storedAt(lab, 0)[0].Leased() {
		t.Error("the offset ends with the node that has reset the counter")
	}
}

func TestALaterResetLetsTheOffsetOfAnIdleWriterExpire(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 5, Seed: 1})
	must(t, done(hitsAt(lab, 4).Add(t.Context(), 1000)))
	everywhere(lab, hits, "1000")
	lab.Cut(sim.Span(0, 4), sim.Span(4, 5))
	must(t, done(hitsAt(lab, 0).Reset(t.Context())))
	lab.Heal()
	lab.Advance(time.Minute)
	must(t, done(hitsAt(lab, 0).Reset(t.Context())))
	requireExpiry(t, lab)
}

// The writer confirms the second reset before its own addition has arrived.
func TestAResetWhileAPartitionHealsKeepsTheOffset(t *testing.T) {
	t.Parallel()
	overtaken := 0
	for seed := range uint64(6) {
		lab := sim.New(t, sim.Options{Nodes: 5, Seed: seed + 1})
		must(t, done(hitsAt(lab, 4).Add(t.Context(), 1000)))
		lab.Advance(15 * time.Second)
		lab.Cut(sim.Span(0, 4), sim.Span(4, 5))
		must(t, done(hitsAt(lab, 0).Reset(t.Context())))
		lab.Advance(40 * time.Second)
		must(t, done(hitsAt(lab, 4).Add(t.Context(), 7)))
		lab.Heal()
		must(t, done(hitsAt(lab, 0).Reset(t.Context())))
		lab.Advance(time.Minute)
		if hitsAt(lab, 2).Value() != 0 { // unless the addition arrived in time for the reset
			overtaken++
			requireLastingOffset(t, lab)
		}
	}
	if overtaken == 0 {
		t.Error("the addition arrived before the reset in every run, so nothing was tested")
	}
}

func TestARestoredShareCountsInFullAfterAReset(t *testing.T) {
	t.Parallel()
	lab := resetWhileApart(t, hearsay.Terms{}, 0)
	store := lab.Node(1).Facts("")
	for e := range store.Snapshot().Entries("hits") {
		e.Value = "1000"
		must(t, store.AddEntry(t.Context(), e))
	}
	everywhere(lab, hits, "1000")
}

func TestAResetFreesTheKeysOfAnIdleCounter(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 5, Seed: 1})
	for i := range lab.Len() {
		must(t, done(hitsAt(lab, i).Add(t.Context(), 1)))
	}
	everywhere(lab, hits, "5")
	must(t, lab.Node(4).Shutdown(t.Context()))
	lab.Advance(time.Minute)
	must(t, done(lab.Node(0).Facts("").On(hearsay.Terms{NoSync: true}).Counter("hits").Reset(t.Context())))
	requireNoKeys(t, lab)
}

func TestAResetRemovesTheOldTotalOfAWriterWithABacklog(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	for _, c := range []struct {
		keys, size int
		link       sim.Link
	}{{1000, 2000, sim.Link{}}, {8, 400 << 10, sim.Link{}}, {1000, 2000, sim.Link{Bandwidth: 10e6 / 8}}} {
		lab := sim.New(t, sim.Options{Nodes: 3, Seed: 1})
		lab.SetPath(sim.Span(0, 1), sim.Span(1, 3), sim.Path{Delay: 5 * time.Millisecond})
		lab.SetLink(0, c.link)
		must(t, done(hitsAt(lab, 0).Add(t.Context(), 1_000_000)))
		lab.Advance(15 * time.Second)
		for i := range c.keys {
			must(t, done(lab.Node(0).Facts("").Put(t.Context(), fmt.Sprint("key", i), strings.Repeat("v", c.size))))
		}
		must(t, done(hitsAt(lab, 0).Add(t.Context(), 1)))
		must(t, done(hitsAt(lab, 1).Reset(t.Context())))
		lab.Advance(time.Minute)
		for i := range lab.Len() {
			if got := hitsAt(lab, i).Value(); got > 1 {
				t.Errorf("%+v: node %d counts %d", c, i, got)
			}
		}
		if hitsAt(lab, 2).Value() == 1 {
			requireLastingOffset(t, lab)
		}
	}
}
