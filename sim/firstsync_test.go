package sim_test

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/catchup"
	"github.com/hearsay-gossip/hearsay/sim"
)

// slowSource returns a lab in which n0 is loaded, and takes some seconds to send its facts.
func slowSource(t *testing.T, facts int) *sim.Lab {
	t.Helper()
	lab := sim.Prepare(t, sim.Options{Nodes: 3, Seed: 1, KeepDisk: true})
	source := lab.Start(0, 1)
	source.OnLoading(false, nil, func(error) {})
	for i := range facts {
		must(t, done(source.Facts("old").Put(t.Context(), strconv.Itoa(i), strings.Repeat("v", 10_000))))
	}
	lab.Advance(10 * time.Second)
	lab.SetLink(0, sim.Link{Bandwidth: 500_000})
	return lab
}

func TestHalfASyncNeverCounts(t *testing.T) {
	t.Parallel()
	const facts = 400
	lab := slowSource(t, facts)
	lab.Start(1, 0)
	lab.Start(2, 0)
	lab.Advance(3 * time.Second)
	lab.Kill(0)
	lab.Advance(10 * time.Second)
	first, second := loads(t, lab, lab.Restart(1, 0, 2), facts, 0, true), loads(t, lab, lab.Restart(2, 0, 1), facts, 0, true)
	lab.Advance(10 * time.Minute)
	if n := lab.Node(1); !errors.Is(*first, catchup.ErrLost) || n.Freshness().Cause != "never-synced" || n.Lag().Facts == 0 {
		t.Errorf("with %d facts: %v, %+v", n.Lag().Facts, *first, n.Freshness())
	}
	lab.Start(0, 1)
	lab.AdvanceUntil(time.Minute, "loaded", allNil(first, second))
}

// A node that was started earlier than the cluster, or with a clock that is behind, has the older founding and none of the data.
func TestAnOlderFounderLoadsFromTheClusterThatItJoins(t *testing.T) {
	t.Parallel()
	const facts = 400
	lab := sim.Prepare(t, sim.Options{Nodes: 2, Seed: 1})
	lab.Cut([]int{0}, []int{1})
	var state error
	older := lab.Start(1)
	older.OnLoading(false, nil, func(err error) { state = err })
	lab.Advance(time.Second)
	younger := lab.Start(0)
	younger.OnLoading(false, nil, func(error) {})
	for i := range facts {
		must(t, done(younger.Facts("old").Put(t.Context(), strconv.Itoa(i), strings.Repeat("v", 10_000))))
	}
	lab.Advance(10 * time.Second)
	lab.SetLink(0, sim.Link{Bandwidth: 500_000})
	lab.Heal()
	lab.AdvanceUntil(time.Minute, "a part has arrived", func() bool { return older.Lag().Facts >= facts/2 })
	if has := older.Lag().Facts; has == facts || !errors.Is(state, catchup.ErrLoading) {
		t.Errorf("with %d of %d facts: %v", has, facts, state)
	}
	lab.AdvanceUntil(time.Minute, "loaded", allNil(&state))
	if has := older.Lag().Facts; has != facts {
		t.Errorf("loaded with %d of %d facts", has, facts)
	}
}

func TestNewNodesDoNotLoadFromEachOtherWhileTheirSourceIsSlow(t *testing.T) {
	t.Parallel()
	lab := sim.Prepare(t, sim.Options{Nodes: 3, Seed: 1})
	source := lab.Start(0)
	source.OnLoading(false, nil, func(error) {})
	must(t, done(source.Facts("").Put(t.Context(), "key", strings.Repeat("v", 400_000))))
	lab.Advance(10 * time.Second)
	lab.SetLink(0, sim.Link{Bandwidth: 50_000})
	for i := 1; i <= 2; i++ {
		lab.Start(i, 0)
		if i == 2 {
			lab.Step(i, &core.Put{Key: "role", Value: []byte("web")})
		}
	}
	lab.AdvanceUntil(2*time.Minute, "loaded", func() bool {
		loaded := 0
		for i := 1; i <= 2; i++ {
			if lab.MachineOf(i).Loading().Err != nil {
				continue
			}
			if loaded++; lab.Node(i).Lag().Facts == 0 {
				t.Fatalf("node %d is loaded without the key at %v", i, lab.Now())
			}
		}
		return loaded == 2
	})
}

func TestWaitReadyWaitsForASilentSeed(t *testing.T) {
	t.Parallel()
	lab := sim.Prepare(t, sim.Options{Nodes: 4, Seed: 1})
	first := lab.Start(0, 1)
	must(t, lab.Start(1, 0).WaitReady(t.Context()))
	must(t, done(first.Facts("").Put(t.Context(), "mode", "on")))
	lab.Cut([]int{0, 1}, []int{2, 3})
	lab.After(10*time.Second, lab.Heal)
	lab.Start(2, 0, 3)
	n := lab.Start(3, 0, 2)
	must(t, n.WaitReady(t.Context()))
	if _, has := n.Facts("").Get("mode"); !has {
		t.Errorf("it is ready without the key at %v", lab.Now())
	}
}
