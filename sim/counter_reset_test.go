package sim_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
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

// requireNoKeys fails the test unless the counter takes no space at any node.
func requireNoKeys(t *testing.T, lab *sim.Lab) {
	t.Helper()
	lab.Advance(10 * time.Second)
	for _, n := range lab.Running() {
		lab.MachineOf(n.Index()).EachShared("hits", func(e *facts.Entry) bool {
			t.Errorf("node %d still stores %q", n.Index(), e.Key())
			return true
		})
	}
}

func TestAResetRemovesTheOldTotalOfANodeThatKeepsAdding(t *testing.T) {
	t.Parallel()
	for seed := range uint64(10) {
		lab := sim.New(t, sim.Options{Nodes: 3, Seed: seed + 1})
		must(t, done(hitsAt(lab, 1).Add(t.Context(), 1000)))
		everywhere(lab, hits, "1000")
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
		must(t, done(hitsAt(lab, 4).Add(t.Context(), 2)))
		everywhere(lab, hits, "9")
		lab.Advance(time.Minute)
		must(t, done(hitsAt(lab, 4).Reset(t.Context())))
		requireNoKeys(t, lab)
	}
}

func TestTheOldTotalDoesNotReturnWhileACounterWithATTLLasts(t *testing.T) {
	t.Parallel()
	terms := hearsay.Terms{TTL: 5 * time.Minute}
	lab := resetWhileApart(t, terms, 0)
	must(t, done(lab.Node(4).Facts("").On(terms).Counter("hits").Add(t.Context(), 2)))
	for range 60 {
		lab.Advance(10 * time.Second)
		if got := hitsAt(lab, 0).Value(); got < 0 || got > 9 {
			t.Fatalf("the counter is %d at %v", got, lab.Now())
		}
	}
	everywhere(lab, listedShares, "")
	lab.MachineOf(0).EachShared("hits", func(e *facts.Entry) bool {
		if e.Expires() == 0 {
			t.Errorf("%q never expires", e.Key())
		}
		return true
	})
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
