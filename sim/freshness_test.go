package sim_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testseed"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/sim"
	"github.com/hearsay-gossip/hearsay/view"
)

// faultsOf returns the broken paths of a node as "udp to n3", sorted.
func faultsOf(n *sim.Node) []string {
	var all []string
	for _, b := range n.BrokenPaths() {
		m, _ := n.LookupID(b.Peer)
		all = append(all, fmt.Sprintf("%s to %s", b.Fault, m.Name))
	}
	slices.Sort(all)
	return all
}

// requireHealthy fails unless every running node is current and knows no broken path.
func requireHealthy(t *testing.T, lab *sim.Lab) {
	t.Helper()
	for _, n := range lab.Running() {
		if f, broken := n.Freshness(), faultsOf(n); f.Age != 0 || len(broken) > 0 {
			t.Fatalf("at %v, %s has age %v (%s) and broken paths %v", lab.Now(), n.Name(), f.Age, f.Cause, broken)
		}
	}
}

// writeAll makes each node write small and large metadata and facts, and reports whether all have all.
func writeAll(t *testing.T, lab *sim.Lab) (spread func() bool) {
	t.Helper()
	large := strings.Repeat("x", 200<<10)
	for _, n := range lab.Running() {
		must(t, n.SetMeta(t.Context(), "tags", bytes.Repeat([]byte("t"), 2000)))
		must(t, n.SetMeta(t.Context(), "check", []byte("critical")))
		must(t, done(n.Facts("").Put(t.Context(), "large/"+n.Name(), large)))
		must(t, done(n.Facts("").Put(t.Context(), "small/"+n.Name(), "v")))
	}
	return lab.Agreed
}

func TestDataTakesWhicheverPathWorks(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	host, others := []int{2}, []int{0, 1, 3, 4}
	for _, tt := range []struct {
		name    string
		in, out sim.LinkFault
		with    []int
		fault   view.PathFault
	}{
		{"no UDP", sim.LinkFault{NoUDP: true}, sim.LinkFault{NoUDP: true}, others, view.PathNoUDP},
		{"no UDP inbound", sim.LinkFault{NoUDP: true}, sim.LinkFault{}, others, view.PathNoUDP},
		{"no UDP outbound", sim.LinkFault{}, sim.LinkFault{NoUDP: true}, others, view.PathNoUDP},
		{"TCP dropped", sim.LinkFault{TCP: sim.TCPDropped}, sim.LinkFault{TCP: sim.TCPDropped}, others, view.PathNoTCP},
		{"TCP refused", sim.LinkFault{TCP: sim.TCPRefused}, sim.LinkFault{TCP: sim.TCPRefused}, others, view.PathNoTCP},
		{"proxy without a target", sim.LinkFault{TCP: sim.TCPStalled}, sim.LinkFault{TCP: sim.TCPStalled}, others, view.PathNoTCP},
		{"packets up to 1,280 bytes", sim.LinkFault{MTU: 1280}, sim.LinkFault{MTU: 1280}, others, view.PathNoLargePackets},
		{"packets up to 1,400 bytes outbound", sim.LinkFault{}, sim.LinkFault{MTU: 1400}, others, view.PathNoLargePackets},
		{"one pair has nothing", sim.LinkFault{NoUDP: true, TCP: sim.TCPDropped}, sim.LinkFault{NoUDP: true, TCP: sim.TCPDropped}, []int{0}, view.PathNoUDP},
	} {
		t.Run(tt.name, func(t *testing.T) {
			lab := sim.New(t, sim.Options{Nodes: 5, Seed: 1})
			lab.Advance(10 * time.Second)
			lab.SetLinkFault(tt.with, host, tt.in)
			lab.SetLinkFault(host, tt.with, tt.out)
			began := lab.Now()
			t.Log("all agree after", lab.AdvanceUntil(20*time.Second, "all have all writes", writeAll(t, lab)))
			want := fmt.Sprintf("%s to %s", tt.fault, lab.Node(0).Name())
			lab.AdvanceUntil(began+30*time.Second-lab.Now(), "the fault is named", func() bool { return slices.Contains(faultsOf(lab.Node(2)), want) })
			t.Log("named after", lab.Now()-began)

			lab.Advance(10 * time.Second)
			must(t, lab.Node(2).SetMeta(t.Context(), "check", []byte("passing")))
			lab.AdvanceUntil(time.Second, "a check result spreads at once", lab.Agreed)
			for _, n := range lab.Running() {
				if f := n.Freshness(); f.Age != 0 {
					t.Errorf("%s has all data, and is %v old: %s", n.Name(), f.Age, f.Cause)
				}
			}
			lab.RequireFull()

			lab.Heal()
			lab.Advance(20 * time.Second)
			requireHealthy(t, lab)
			frames := lab.Stats().Frames
			must(t, lab.Node(2).SetMeta(t.Context(), "check", []byte("warning")))
			lab.Advance(10 * time.Second)
			if more := lab.Stats().Frames - frames; more > 0 {
				t.Errorf("%d frames after the fault has ended", more)
			}
		})
	}
}

func TestAnIdleClusterNamesAFirewall(t *testing.T) {
	t.Parallel()
	for _, fault := range []sim.LinkFault{{NoUDP: true}, {TCP: sim.TCPDropped}, {TCP: sim.TCPRefused}} {
		lab := sim.New(t, sim.Options{Nodes: 12, Seed: 2})
		lab.Advance(40 * time.Second)
		lab.SetLinkFault(sim.Span(1, 12), []int{0}, fault)
		lab.AdvanceUntil(30*time.Second, fmt.Sprintf("some node names %+v", fault), func() bool {
			return slices.ContainsFunc(lab.Running(), func(n *sim.Node) bool { return len(n.BrokenPaths()) > 0 })
		})
	}
}

func TestATunnelCarriesLargeValuesUnderLoss(t *testing.T) {
	t.Parallel()
	network := sim.Network{Latency: 5 * time.Millisecond, Jitter: 5 * time.Millisecond, Loss: 0.1, Duplicate: 0.05}
	lab := sim.New(t, sim.Options{Nodes: 3, Seed: 3})
	lab.SetNetwork(network)
	lab.Advance(10 * time.Second)
	lab.SetLinkFault(sim.Span(0, 3), sim.Span(0, 3), sim.LinkFault{TCP: sim.TCPDropped})
	t.Log(lab.AdvanceUntil(30*time.Second, "all have all writes", writeAll(t, lab)))
}

func TestNodesStayCurrentUnderSteadyWrites(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for name, network := range map[string]sim.Network{
		"quiet": sim.DefaultNetwork(),
		"far":   {Latency: 50 * time.Millisecond, Jitter: 20 * time.Millisecond},
		"lossy": {Latency: time.Millisecond, Jitter: time.Millisecond, Loss: 0.05},
	} {
		t.Run(name, func(t *testing.T) {
			lab := sim.New(t, sim.Options{Nodes: 8, Seed: 4})
			lab.SetNetwork(network)
			lab.Advance(10 * time.Second)
			for i := range 1500 {
				n, value := lab.Node(i%8), fmt.Sprint(i)
				must(t, done(n.Facts("").Put(t.Context(), n.Name(), value)))
				if i%3 == 0 {
					must(t, n.SetMeta(t.Context(), "load", []byte(value)))
				}
				lab.Advance(20 * time.Millisecond)
				requireHealthy(t, lab)
			}
		})
	}
}

func TestARollingRestartIsNoProblem(t *testing.T) {
	t.Parallel()
	network := sim.DefaultNetwork()
	network.Refuse = true
	lab := sim.New(t, sim.Options{Nodes: 5, Seed: 5, KeepDisk: true})
	lab.SetNetwork(network)
	lab.AdvanceUntil(10*time.Second, "all have all writes", writeAll(t, lab))
	synced := func() bool {
		return !slices.ContainsFunc(lab.Running(), func(n *sim.Node) bool { return n.Freshness().Cause == view.StaleNeverSynced })
	}
	lab.AdvanceUntil(2*time.Second, "all have synced", synced)
	watch := func(d time.Duration) {
		for range d / (100 * time.Millisecond) {
			lab.Advance(100 * time.Millisecond)
			requireHealthy(t, lab)
		}
	}
	for i := range 15 {
		lab.Kill(i % 5)
		watch(time.Duration(i) * 700 * time.Millisecond)
		lab.Start(i%5, (i+1)%5)
		lab.AdvanceUntil(time.Second, "it has synced", synced)
		watch(10 * time.Second)
	}
}

func TestOnlyTheLargerSideOfAPartitionIsCurrent(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, small := range []int{1, 2, 3} {
		lab := sim.New(t, sim.Options{Nodes: 6, Seed: 6})
		lab.Advance(10 * time.Second)
		lab.Cut(sim.Span(0, small), sim.Span(small, 6))
		for _, passed := range []time.Duration{time.Minute, time.Hour} {
			lab.Advance(passed)
			for i, n := range lab.Running() {
				f, missing := n.Freshness(), small
				if i < small {
					missing = 6 - small
				}
				old := missing >= 3
				if old != (f.Cause == view.StaleMinority) || old && f.Age < passed-15*time.Second || !old && f.Age != 0 || len(f.Missing) != missing {
					t.Errorf("%d of 6 are cut off for %v: %s has %+v", small, passed, n.Name(), f)
				}
			}
		}
		lab.Heal()
		lab.Advance(40 * time.Second)
		requireHealthy(t, lab)
	}
}

func TestALoneNodeIsCurrentIfItsPeersHaveLeftOrCrashed(t *testing.T) {
	t.Parallel()
	network := sim.DefaultNetwork()
	network.Refuse = true
	lab := sim.New(t, sim.Options{Nodes: 4, Seed: 7})
	lab.SetNetwork(network)
	lab.Advance(10 * time.Second)
	must(t, lab.Node(3).Leave())
	lab.Advance(time.Second)
	for i := 1; i < 4; i++ {
		lab.Kill(i)
	}
	lab.Advance(2 * time.Minute)
	if f := lab.Node(0).Freshness(); f.Age != 0 || len(f.Missing) > 0 {
		t.Errorf("the last node has %+v", f)
	}
}

func TestAgeCountsFromTheQuestionAndNotFromTheAnswer(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 3, Seed: 8})
	lab.Advance(10 * time.Second)
	lab.Pause(0)
	lab.Advance(20 * time.Second)
	lab.Cut([]int{0}, []int{1, 2})
	lab.Resume(0) // it reads what has waited for it
	lab.Advance(time.Second)
	if f := lab.Node(0).Freshness(); f.Age < 21*time.Second {
		t.Errorf("after a pause of 20 s: %+v", f)
	}
}

func TestANodeThatStartsInAPartitionDoesNotKnowItsAge(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 3, Seed: 9, KeepDisk: true})
	lab.Advance(10 * time.Second)
	lab.Cut([]int{0}, []int{1, 2})
	lab.Restart(0, 1, 2)
	lab.Advance(time.Minute)
	if f := lab.Node(0).Freshness(); f.Cause != view.StaleNeverSynced || f.Age < 24*time.Hour {
		t.Errorf("alone, with seeds that do not answer: %+v", f)
	}
	lab.Heal()
	lab.Advance(30 * time.Second)
	requireHealthy(t, lab)
}

// No datagram above 700 bytes and no stream leaves the writer, so nothing can carry its large value.
func TestAWriteThatOnlyItsWriterHasAgesNobodyElse(t *testing.T) {
	t.Parallel()
	writes := map[string]func(*sim.Node) error{
		"metadata": func(n *sim.Node) error { return n.SetMeta(t.Context(), "tags", make([]byte, 2000)) },
		"fact": func(n *sim.Node) error {
			return done(n.Facts("").Put(t.Context(), "large", strings.Repeat("x", 2000)))
		},
	}
	play := func(name string, unreached []int) {
		lab := sim.New(t, sim.Options{Nodes: 4, Seed: 10})
		lab.Advance(10 * time.Second)
		lab.SetLinkFault([]int{0}, sim.Span(1, 4), sim.LinkFault{MTU: 700})
		if unreached != nil {
			lab.SetLinkFault([]int{0}, unreached, sim.LinkFault{MTU: 700, NoUDP: true})
		}
		must(t, writes[name](lab.Node(0)))
		lab.Advance(15 * time.Second)
		for passed := 15 * time.Second; passed < 3*time.Minute; passed += time.Second {
			for i, n := range lab.Running()[1:] {
				f := n.Freshness()
				writer, _ := n.LookupID(lab.Node(0).ID())
				knows := name == "metadata" || !slices.Contains(unreached, i+1)
				if f.Age > 0 || knows != slices.Equal(f.Behind, []member.NodeID{writer.ID}) || writer.MetaOverdue != (name == "metadata") || f.Unsent {
					t.Fatalf("%s, after %v: %s has %+v", name, passed, n.Name(), f)
				}
			}
			lab.Advance(time.Second)
		}
		if writer := lab.Node(0); !writer.Freshness().Unsent && writer.Lag().Problem() == "" {
			t.Errorf("%s: the writer reports nothing", name)
		}
		lab.Heal()
		lab.Advance(90 * time.Second)
		if !lab.Agreed() {
			t.Errorf("%s: no agreement after the fault", name)
		}
		requireHealthy(t, lab)
	}
	for name := range writes {
		play(name, nil)
		play(name, []int{2, 3}) // these hear of the metadata only from the fourth node
	}
}

func TestNodesThatRestartTogetherInAPartitionAreNotCurrent(t *testing.T) {
	t.Parallel()
	for _, waited := range []time.Duration{0, 5 * time.Minute} { // before and after the others were declared dead
		lab := sim.New(t, sim.Options{Nodes: 5, Seed: 11})
		lab.Advance(10 * time.Second)
		lab.Cut([]int{0, 1}, sim.Span(2, 5))
		lab.Advance(waited)
		for i := range 2 { // one after the other, which brings each the list of the dead
			lab.Restart(i, 1-i)
			lab.Advance(10 * time.Second)
		}
		for range 2 {
			lab.Kill(0)
			lab.Kill(1)
			lab.Start(0, 1)
			lab.Start(1, 0, 2)
			for range 120 {
				lab.Advance(time.Second / 2)
				for _, n := range lab.Running()[:2] {
					if f := n.Freshness(); f.Cause != view.StaleNeverSynced || len(f.Unmet) < 3 {
						t.Fatalf("restarted %v after the cut: %s has %+v", waited, n.Name(), f)
					}
				}
			}
		}
		lab.Heal()
		lab.Advance(time.Minute)
		requireHealthy(t, lab)
	}
}

func TestANodeThatReturnsToAShrunkenClusterIsCurrent(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 8, Seed: 12})
	lab.Advance(10 * time.Second)
	lab.Kill(0)
	for i := 2; i < 8; i++ {
		must(t, lab.Node(i).Leave())
		lab.Advance(time.Second)
		lab.Kill(i)
	}
	lab.Advance(25 * time.Hour) // those that left are forgotten
	lab.Start(0, 1)
	lab.Advance(5 * time.Second)
	if f := lab.Node(0).Freshness(); f.Age != 0 {
		t.Errorf("it has %+v", f)
	}
}

func TestTheSmallerSideIsCurrentOnlyWhenItHasCaughtUp(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	seeds := []uint64{36, 69, 95, 107, 108} // the larger side's accusations have made a node miss its own side with these
	for seed := range uint64(20) {
		seeds = append(seeds, seed)
	}
	for _, seed := range seeds {
		lab := sim.New(t, sim.Options{Nodes: 7, Seed: seed})
		lab.Advance(10 * time.Second)
		lab.Cut(sim.Span(0, 3), sim.Span(3, 7))
		lab.Advance(time.Minute)
		must(t, done(lab.Node(6).Facts("").Put(t.Context(), "revoked", "yes")))
		lab.Advance(time.Minute)
		lab.Heal()
		for range 2000 {
			lab.Advance(20 * time.Millisecond)
			for _, n := range lab.Running()[:3] {
				if _, has := n.Facts("").Get("revoked"); !has && n.Freshness().Age == 0 {
					t.Fatalf("seed %d: %s is current, and lacks a write of the larger side", seed, n.Name())
				}
			}
		}
		requireHealthy(t, lab)
	}
}

// The blocked node keeps a stream open, on which the pings of the other one are answered.
func TestTCPThatIsBlockedOneWayStaysNamed(t *testing.T) {
	t.Parallel()
	for _, fault := range []sim.TCPFault{sim.TCPRefused, sim.TCPDropped} {
		lab := sim.New(t, sim.Options{Nodes: 2, Seed: 13})
		lab.Advance(10 * time.Second)
		lab.SetLinkFault([]int{0}, []int{1}, sim.LinkFault{TCP: fault})
		// The node notices the fault when it dials. It need not dial while the other node keeps a stream open.
		must(t, done(lab.Node(0).Facts("").Put(t.Context(), "first", strings.Repeat("x", 5000))))
		lab.Advance(10 * time.Second)
		for second := range 120 {
			must(t, done(lab.Node(1).Facts("").Put(t.Context(), "large", strings.Repeat("x", 5000))))
			lab.Advance(time.Second)
			if got := faultsOf(lab.Node(0)); second >= 20 && !slices.Equal(got, []string{"tcp to n1"}) {
				t.Fatalf("fault %d, after %d s: %v", fault, second, got)
			}
		}
		lab.Heal()
		lab.Advance(20 * time.Second)
		requireHealthy(t, lab)
	}
}

func TestTheSmallerSideFindsOutSoon(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	const usual, latest, watched = 15 * time.Second, 30 * time.Second, 45 * time.Second
	for _, size := range [][2]int{{2, 5}, {3, 6}, {3, 26}} {
		small, all := size[0], size[1]
		median := testseed.Median(5, func(seed uint64) (lastCurrent time.Duration) {
			lab := sim.New(t, sim.Options{Nodes: all, Seed: seed})
			lab.Advance(30 * time.Second)
			for range 3 { // each cut finds the nodes slower, by their local health
				lab.Cut(sim.Span(0, small), sim.Span(small, all))
				for passed := time.Duration(0); passed < watched; passed += time.Second / 2 {
					if slices.ContainsFunc(lab.Running()[:small], func(n *sim.Node) bool { return n.Freshness().Age == 0 }) {
						lastCurrent = max(lastCurrent, passed)
					}
					lab.Advance(time.Second / 2)
				}
				lab.Heal()
				lab.AdvanceUntil(time.Minute, "all are back", lab.Full)
				lab.Advance(3 * time.Second)
			}
			if lastCurrent >= latest {
				t.Errorf("%d of %d, seed %d: a node is current %v after a cut", small, all, seed, lastCurrent)
			}
			return lastCurrent
		})
		if median >= usual {
			t.Errorf("%d of %d: in the median run, a node is current %v after a cut", small, all, median)
		}
	}
}

func TestTheLastSurvivorIsCurrentWithinSeconds(t *testing.T) {
	t.Parallel()
	network := sim.DefaultNetwork()
	network.Refuse = true
	for nodes := 2; nodes <= 4; nodes++ {
		lab := sim.New(t, sim.Options{Nodes: nodes, Seed: 14})
		lab.SetNetwork(network)
		lab.Advance(30 * time.Second)
		for i := 1; i < nodes; i++ {
			lab.Kill(i)
		}
		lab.Advance(8 * time.Second)
		for range 120 {
			if f := lab.Node(0).Freshness(); f.Age != 0 {
				t.Fatalf("the last of %d at %v: %+v", nodes, lab.Now(), f)
			}
			lab.Advance(time.Second)
		}
	}
}
