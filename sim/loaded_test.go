package sim_test

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
)

// loads makes a node load, and fails the test if it is ever loaded without the given number of facts
// below "old" and of metadata keys of node 0. The result points to its present state.
func loads(t *testing.T, lab *sim.Lab, n *sim.Node, facts, keys int, seeded bool, peers ...string) *error {
	t.Helper()
	state := new(error)
	n.OnLoading(seeded, peers, func(err error) {
		*state = err
		hasFacts, hasKeys := len(slices.Collect(n.Facts("old").All())), len(n.MetaOf(lab.Node(0).ID()))
		if err == nil && (hasFacts != facts || hasKeys < keys) {
			t.Errorf("%s is loaded at %v with %d of %d facts and %d of %d keys", n.Name(), lab.Now(), hasFacts, facts, hasKeys, keys)
		}
	})
	return state
}

func allNil(states ...*error) func() bool {
	return func() bool { return !slices.ContainsFunc(states, func(err *error) bool { return *err != nil }) }
}

// One value takes longer on the link of the seed than a node waits for progress, and other members answer meanwhile.
func TestANodeIsNotLoadedWhileABatchIsOnItsWay(t *testing.T) {
	t.Parallel()
	const facts = 3
	lab := withFacts(t, 5, 0)
	for i := range facts {
		must(t, done(lab.Node(0).Facts("old").Put(t.Context(), strconv.Itoa(i), strings.Repeat("v", 450_000))))
		lab.Advance(5 * time.Second)
	}
	lab.Kill(4)
	lab.Advance(time.Minute)
	lab.SetLink(1, sim.Link{Bandwidth: 12_000})
	lab.AdvanceUntil(5*time.Minute, "it is loaded", allNil(loads(t, lab, lab.Start(4, 1), facts, 0, true)))
}

func TestALoadedNodeHasAllFactsAndMetadata(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	for _, tt := range []struct {
		name        string
		facts, keys int
		writes      bool
	}{
		{"nothing", 0, 0, false},
		{"one packet", 2, 2, false},
		{"many frames", 8000, 40, false},
		{"writes without pause", 2, 2, true},
		{"many frames and writes", 8000, 40, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			lab := withFacts(t, 4, tt.facts)
			for i := range tt.keys {
				must(t, lab.Node(0).Meta().Set(t.Context(), strconv.Itoa(i), []byte(strings.Repeat("m", 1000*i))))
			}
			lab.Advance(10 * time.Second)
			var write func()
			write = func() {
				must(t, done(lab.Node(2).Facts("new").Put(t.Context(), "time", lab.Now().String())))
				must(t, lab.Node(2).Meta().Set(t.Context(), "time", []byte(lab.Now().String())))
				lab.After(5*time.Millisecond, write)
			}
			if tt.writes {
				write()
			}
			n := lab.Restart(3, 1)
			lab.AdvanceUntil(time.Second, "loaded", allNil(loads(t, lab, n, tt.facts, tt.keys, true)))
		})
	}
}

func TestNobodyLoadsFromASeedThatHasJustStarted(t *testing.T) {
	t.Parallel()
	lab := withFacts(t, 3, 50)
	lab.Cut([]int{0}, []int{1, 2})
	lab.Kill(2)
	seed := loads(t, lab, lab.Restart(1, 0), 50, 0, false, "n0", "n2")
	other := loads(t, lab, lab.Start(2, 1), 50, 0, true)
	lab.Advance(4 * time.Second)
	if !errors.Is(*seed, catchup.ErrPeers) || !errors.Is(*other, catchup.ErrStarting) {
		t.Errorf("the seed: %v; the other: %v", *seed, *other)
	}
	lab.Heal()
	lab.AdvanceUntil(25*time.Second, "loaded", allNil(seed, other))
}

func TestAClusterThatRestartsLoadsFromTheMemberThatHasTheFacts(t *testing.T) {
	t.Parallel()
	lab := sim.Prepare(t, sim.Options{Nodes: 5, Seed: 1, Network: sim.Network{Latency: 20 * time.Millisecond}})
	var states []*error
	for i := range 5 {
		n := lab.Start(i)
		for k := 0; i == 4 && k < 3000; k++ { // as if from its disk
			must(t, done(n.Facts("old").Put(t.Context(), strconv.Itoa(k), strings.Repeat("v", 100))))
		}
		peers := slices.Delete([]string{"n0", "n1", "n2", "n3", "n4"}, i, i+1)
		states = append(states, loads(t, lab, n, 3000, 0, true, peers...))
		lab.Advance(2 * time.Second)
	}
	lab.AdvanceUntil(5*time.Second, "loaded", allNil(states...))
}

func TestLoadingGoesOnWithAnotherMemberIfTheSourceDies(t *testing.T) {
	t.Parallel()
	lab := withFacts(t, 3, 8000)
	state := loads(t, lab, lab.Restart(2, 1), 8000, 0, true)
	lab.AdvanceUntil(time.Second, "loading", func() bool { return errors.Is(*state, catchup.ErrLoading) })
	lab.Kill(1)
	lab.AdvanceUntil(10*time.Second, "loaded", allNil(state))
}
