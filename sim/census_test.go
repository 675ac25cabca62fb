package sim_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/sim"
	"github.com/hearsay-gossip/hearsay/view"
)

var spotHours = flag.Int("hours", 4, "how long the fleet of TestASpotFleetNeedsNoOperator lives; see make spot")

func forgetfulLAN() core.Timing {
	timing := core.LAN()
	timing.ForgetDeadAfter = 10 * time.Minute
	return timing
}

// during calls check for some nodes, again and again while time passes.
func during(lab *sim.Lab, d, every time.Duration, nodes []int, check func(*sim.Node)) {
	for range d / every {
		lab.Advance(every)
		for _, i := range nodes {
			check(lab.Node(i))
		}
	}
}

func TestNoHeadCountMakesTheCatalogStale(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 7, Seed: 1})
	lab.Advance(10 * time.Second)
	lab.Cut(sim.Span(0, 2), sim.Span(2, 7))
	lab.Cut([]int{6}, sim.Span(0, 6))
	lab.Advance(10 * time.Second)
	current := func(n *sim.Node) {
		if f := n.Freshness(); f.MetaAge > 0 {
			t.Fatalf("at %v, %s has %+v", lab.Now(), n.Name(), f)
		}
	}
	during(lab, 2*time.Minute, time.Second, sim.Span(0, 6), current)
	if f := lab.Node(0).Freshness(); f.Cause != view.StaleMinority {
		t.Errorf("the keys of the smaller side: %+v", f)
	}
	if f := lab.Node(6).Freshness(); f.Age < 2*time.Minute || f.MetaAge < 2*time.Minute || f.MetaCause != view.StaleNoContact {
		t.Errorf("the node that reaches nobody: %+v", f)
	}
	lab.Kill(0)
	lab.Kill(1)
	lab.Start(0, 1)
	lab.Start(1, 0)
	lab.Advance(5 * time.Second)
	during(lab, time.Minute, time.Second, sim.Span(0, 2), current)
}

// importAt writes 6 MB at a node.
func importAt(t *testing.T, n *sim.Node) {
	t.Helper()
	value := strings.Repeat("v", 10_000)
	for i := range 600 {
		must(t, done(n.Facts("files/").Put(t.Context(), fmt.Sprint(n.Name(), i), value)))
	}
}

var megabit = sim.Link{Bandwidth: 125_000, Queue: 200 * time.Millisecond}

func TestASlowWriterAgesNobodyElse(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for seed := range uint64(3) {
		lab := sim.New(t, sim.Options{Nodes: 5, Seed: seed})
		lab.Advance(10 * time.Second)
		lab.SetLink(4, megabit)
		importAt(t, lab.Node(4))
		during(lab, 100*time.Second, time.Second/2, sim.Span(0, 4), func(n *sim.Node) {
			if f := n.Freshness(); f.Age > 0 || n.Lag().Problem() != "" {
				t.Fatalf("seed %d, at %v: %s has %+v, and %+v", seed, lab.Now(), n.Name(), f, n.Lag())
			}
		})
		if lab.Node(4).Lag().Problem() == "" {
			t.Errorf("seed %d: the writer reports nothing", seed)
		}
	}
}

func TestASlowReaderSaysThatItIsBehind(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 6, Seed: 1})
	lab.Advance(10 * time.Second)
	lab.SetLink(4, megabit)
	lab.SetLink(5, megabit) // these two must not confirm each other
	importAt(t, lab.Node(0))
	lab.Advance(8 * time.Second)
	during(lab, 30*time.Second, time.Second/2, sim.Span(0, 6), func(n *sim.Node) {
		slow := n == lab.Node(4) || n == lab.Node(5)
		if f := n.Freshness(); (f.Age > 0) != slow || !slow && f.MetaAge > 0 {
			t.Fatalf("at %v, %s has %+v", lab.Now(), n.Name(), f)
		}
	})
}

// No node has a seed that still runs, and the longer partition outlasts all that member tables keep.
func TestAPartitionHealsAfterItsSidesHaveRetiredEachOther(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	timing := forgetfulLAN()
	timing.LeftRetention = 30 * time.Minute
	for _, lasts := range []time.Duration{15 * time.Minute, time.Hour} {
		lab := sim.Prepare(t, sim.Options{Nodes: 6, Seed: 2, Timing: timing})
		lab.Start(5)
		for i := range 5 {
			lab.Start(i, 5)
		}
		lab.Advance(10 * time.Second)
		must(t, lab.Node(5).Leave())
		must(t, lab.Node(4).SetMeta(t.Context(), "service", []byte("web")))
		must(t, done(lab.Node(0).Facts("").Put(t.Context(), "deleted", "1")))
		lab.Advance(time.Second)
		lab.Kill(5)
		lab.Cut(sim.Span(0, 3), sim.Span(3, 5))
		must(t, done(lab.Node(0).Facts("").Delete(t.Context(), "deleted")))
		must(t, done(lab.Node(4).Facts("").Put(t.Context(), "apart", "1")))
		lab.Advance(lasts)
		requireHealthy(t, lab)
		if meta := lab.Node(0).LastMetaOf(lab.Node(4).ID()); len(meta) > 0 {
			t.Errorf("after %v, the metadata of the other side is kept: %s", lasts, meta)
		}
		lab.Heal()
		lab.Advance(2 * time.Minute)
		requireHealthy(t, lab)
		for _, n := range lab.Running() {
			_, deleted := n.Facts("").Get("deleted")
			_, apart := n.Facts("").Get("apart")
			if service := n.LastMetaOf(lab.Node(4).ID())["service"]; len(n.LiveMembers()) != 5 || deleted || !apart || string(service) != "web" {
				t.Errorf("after %v, %s has %d members and the service %q; the deleted key: %t; the new one: %t", lasts, n.Name(), len(n.LiveMembers()), service, deleted, apart)
			}
		}
	}
}

// Half of the hosts vanish each hour. New ones come after a minute, or only after the lost ones have ceased to count.
func TestASpotFleetNeedsNoOperator(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const size = 6
	lab := sim.Prepare(t, sim.Options{Nodes: size + size/2**spotHours, Seed: 3, Timing: forgetfulLAN()})
	drawn, made := rand.New(rand.NewPCG(testseed.Shift[uint64](3), 4)), 0
	var hosts []int
	fill := func() {
		for ; len(hosts) < size; made++ {
			n := lab.Start(made, hosts[:min(len(hosts), 1)]...)
			must(t, n.SetMeta(t.Context(), "service", []byte("web")))
			hosts = append(hosts, made)
		}
		lab.Advance(5 * time.Second)
	}
	lookup := func(n *sim.Node) {
		if f := n.Freshness(); f.MetaAge > 0 {
			t.Fatalf("at %v, %s refuses a consistent lookup: %+v", lab.Now(), n.Name(), f)
		}
		for _, i := range hosts {
			id := lab.Node(i).ID()
			if m, _ := n.LookupID(id); m.Standing != member.Present || string(n.LastMetaOf(id)["service"]) != "web" {
				t.Fatalf("at %v, %s does not offer host %d: %+v", lab.Now(), n.Name(), i, m)
			}
		}
	}
	fill()
	for hour := range *spotHours {
		end := lab.Now() + time.Hour
		must(t, done(lab.Node(hosts[0]).Facts("").Put(t.Context(), fmt.Sprint(hour), "1")))
		must(t, done(lab.Node(hosts[1]).Facts("").Delete(t.Context(), fmt.Sprint(hour-1))))
		lab.Advance(time.Second)
		drawn.Shuffle(size, func(i, j int) { hosts[i], hosts[j] = hosts[j], hosts[i] })
		for _, i := range hosts[size/2:] {
			lab.Kill(i)
			lab.Discard(i)
		}
		hosts = hosts[:size/2]
		during(lab, time.Minute, time.Second/2, hosts, lookup)
		if hour%2 == 0 {
			during(lab, 11*time.Minute, 10*time.Second, hosts, lookup)
			requireHealthy(t, lab)
		}
		fill()
		during(lab, end-lab.Now(), 30*time.Second, hosts, lookup)
		requireHealthy(t, lab)
		for _, n := range lab.Running() {
			n.Events()
			counting := slices.DeleteFunc(n.Members(), func(m sim.Member) bool { return m.Standing == member.Ended })
			keys := slices.Collect(n.Facts("").All())
			if len(counting) != size || len(n.Members()) > size+25*size/2 || len(keys) != 1 {
				t.Fatalf("hour %d: %s counts %d of %d members, and has the keys %v", hour, n.Name(), len(counting), len(n.Members()), keys)
			}
		}
	}
}

// A node that does not know the sender of a ping yet says nothing of its data, and so does not count as sure of it.
func TestRestartedNodesDoNotTakeEachOtherForSure(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for seed := range uint64(60) {
		lab := sim.New(t, sim.Options{Nodes: 5, Seed: seed})
		lab.Advance(2 * time.Second)
		lab.Cut(sim.Span(0, 2), sim.Span(2, 5))
		lab.Kill(0)
		lab.Kill(1)
		lab.SetNetwork(sim.Network{Latency: 100 * time.Millisecond, Jitter: 400 * time.Millisecond, Loss: 0.3})
		lab.Start(0, 1)
		lab.Start(1, 0)
		during(lab, 10*time.Second, time.Second, sim.Span(0, 2), func(n *sim.Node) {
			if f := n.Freshness(); len(f.Unmet) < 3 {
				t.Fatalf("seed %d: %s has %+v", seed, n.Name(), f)
			}
		})
	}
}

func TestASeedThatNeverAnswersKeepsTombstonesOnlyForAWhile(t *testing.T) {
	t.Parallel()
	lab := sim.Prepare(t, sim.Options{Nodes: 2, Seed: 1, Timing: forgetfulLAN()})
	n := lab.Start(0, 1)
	must(t, done(n.Facts("").Put(t.Context(), "k", "v")))
	must(t, done(n.Facts("").Delete(t.Context(), "k")))
	for _, want := range []bool{true, false} {
		lab.Advance(8 * time.Minute)
		if kept := lab.MachineOf(0).SharedForgetting(); kept != want {
			t.Errorf("at %v, the tombstone is kept: %t", lab.Now(), kept)
		}
	}
}

func TestANodeThatWasCutOffRetiresNobodyEarly(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, apart := range []time.Duration{time.Second, 8 * time.Second, 90 * time.Second} { // alive, suspect, dead
		lab := sim.New(t, sim.Options{Nodes: 7, Seed: 1, Timing: forgetfulLAN()})
		lab.Advance(10 * time.Second)
		lab.Cut(sim.Span(0, 6), []int{6})
		lab.Advance(12 * time.Minute)
		lab.Cut(sim.Span(0, 2), sim.Span(2, 6))
		lab.Advance(apart)
		lab.Heal()
		lab.Cut([]int{0, 1, 6}, sim.Span(2, 6))
		lab.Advance(8*time.Minute - apart)
		if f := lab.Node(0).Freshness(); f.Cause != view.StaleMinority {
			t.Errorf("the node returned %v after the cut; three of seven have %+v", apart, f)
		}
		lab.Advance(4 * time.Minute)
		requireHealthy(t, lab)
	}
}
