package sim_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
)

func TestDeleteRemovesAValueThatACutOffNodeLacks(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		side  []int
		after time.Duration
		terms hearsay.Terms
	}{
		{[]int{4}, 10 * time.Millisecond, hearsay.Terms{}},
		{[]int{3, 4}, 10 * time.Millisecond, hearsay.Terms{}},
		{[]int{4}, 3 * time.Second, hearsay.Terms{NoSync: true}},
		{[]int{4}, time.Minute, hearsay.Terms{}},
	} {
		lab := sim.New(t, sim.Options{Nodes: 5})
		lab.Advance(10 * time.Second)
		lab.Cut(sim.Span(0, c.side[0]), c.side)
		must(t, done(lab.Node(0).Facts("").Put(t.Context(), "flag", "on")))
		lab.Advance(c.after)
		must(t, done(lab.Node(4).Facts("").On(c.terms).Delete(t.Context(), "flag")))
		lab.Heal()
		lab.Advance(time.Minute)
		for i := range lab.Len() {
			if _, found := lab.Node(i).Facts("").Get("flag"); found {
				t.Errorf("%+v: node %d has the key", c, i)
			}
		}
	}
}

func TestDeleteOfAMissingKeyIsNoChangeWhileAllMembersRespond(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 3})
	lab.Advance(10 * time.Second)
	changes := lab.Node(1).Facts("").Watch(t.Context(), "")
	for range changes { // the empty store
	}
	for _, terms := range []hearsay.Terms{{}, {NoSync: true}} {
		began := lab.Now()
		dot, err := lab.Node(0).Facts("").On(terms).Delete(t.Context(), "k")
		if waited := lab.Now() > began; err != nil || dot != (hearsay.Dot{}) || waited == terms.NoSync {
			t.Errorf("%+v: wrote %v in %v: %v", terms, dot, lab.Now()-began, err)
		}
	}
	lab.Advance(time.Second)
	for change := range changes {
		t.Errorf("a watch sees %+v", change)
	}
}

func TestAHandlerThatDeletesWhatItSeesDoesNotWakeItselfAtAStaleNode(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 3})
	lab.Advance(10 * time.Second)
	lab.Cut([]int{0}, []int{1, 2})
	lab.Advance(time.Minute)
	jobs, calls := lab.Node(0).Facts("jobs"), 0
	jobs.Handle(t.Context(), "", func(ctx context.Context, c hearsay.Change) {
		if c.Fact.Key != "" && calls < 100 {
			calls++
			must(t, done(jobs.Delete(ctx, c.Fact.Key)))
		}
	})
	must(t, done(jobs.Put(t.Context(), "1", "x")))
	lab.Advance(time.Second)
	if calls != 2 {
		t.Errorf("a write and its deletion have caused %d calls", calls)
	}
}

func TestDeletionsOfAbsentKeysDoNotWaitForASlowMember(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 5})
	lab.Advance(15 * time.Second)
	for i := range 400 { // node 1 stops for 300 ms at a time, as under a CPU quota
		at := time.Duration(i) * 330 * time.Millisecond
		lab.After(at, func() { lab.Pause(1) })
		lab.After(at+300*time.Millisecond, func() { lab.Resume(1) })
	}
	began := lab.Now()
	for i := range 80 {
		must(t, done(lab.Node(0).Facts("").Delete(t.Context(), fmt.Sprint("absent", i))))
		lab.Advance(50 * time.Millisecond)
	}
	if took := lab.Now() - began; took > 8*time.Second {
		t.Errorf("80 deletions, 50 ms apart, took %v", took)
	}
}
