package sim_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/sim"
)

// must fails a test over a refused write.
func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func done(_ sim.Dot, err error) error { return err }

// apart returns a lab of ten nodes whose halves are cut off from each other.
func apart(t *testing.T, seed uint64) *sim.Lab {
	lab := sim.New(t, sim.Options{Nodes: 10, Seed: seed})
	lab.Cut(sim.Span(0, 5), sim.Span(5, 10))
	return lab
}

// everywhere lets time pass until all nodes see something as want.
func everywhere(lab *sim.Lab, see func(sim.Facts) string, want string) {
	lab.AdvanceUntil(time.Minute, "everybody sees "+want, func() bool {
		return !slices.ContainsFunc(lab.Running(), func(n *sim.Node) bool { return see(n.Facts("")) != want })
	})
}

func TestACounterLosesNothing(t *testing.T) {
	t.Parallel()
	lab := apart(t, 1)
	for i := range lab.Len() {
		hits := lab.Node(i).Facts("").Counter("hits")
		must(t, done(hits.Add(t.Context(), 1)))
		must(t, done(hits.Add(t.Context(), int64(i))))
	}
	lab.Advance(10 * time.Second)
	lab.Heal()
	value := func(f sim.Facts) string { return fmt.Sprint(f.Counter("hits").Value()) }
	everywhere(lab, value, "55")
	lab.Kill(9)
	must(t, done(lab.Start(9).Facts("").Counter("hits").Add(t.Context(), -5))) // the node does not know its earlier count yet
	everywhere(lab, value, "50")
	must(t, done(lab.Node(1).Facts("").Counter("hits").Reset(t.Context())))
	everywhere(lab, value, "0")
}

// A node that starts from an old disk with an old clock may reuse an epoch in which it has already
// added to a counter, without knowing that.
func TestACounterLosesNothingToAnOldDisk(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 3, Seed: 1})
	value := func(f sim.Facts) string { return fmt.Sprint(f.Counter("hits").Value()) }
	must(t, done(lab.Node(2).Facts("").Counter("hits").Add(t.Context(), 5)))
	everywhere(lab, value, "5")
	lab.Kill(2)
	lab.Rollback(2, 1)
	lab.Cut(sim.Span(0, 2), sim.Span(2, 3))
	must(t, done(lab.Start(2).Facts("").Counter("hits").Add(t.Context(), 3)))
	must(t, done(lab.Node(2).Facts("").Counter("hits").Add(t.Context(), 1)))
	lab.Heal()
	everywhere(lab, value, "9")
}

// Removing an element from a set removes the additions that the node has seen.
func TestInASetTheAdditionSurvives(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 10, Seed: 2})
	set := func(i int) sim.Set { return lab.Node(i).Facts("app").Set("tags") }
	see := func(f sim.Facts) string {
		tags := f.Set("app/tags")
		if tags.Has("red") != slices.Contains(slices.Collect(tags.All()), "red") {
			return "a set at odds with itself"
		}
		return strings.Join(slices.Collect(tags.All()), " ")
	}
	for _, tag := range []string{"red", "green", "re", "red\x00d"} {
		must(t, done(set(0).Add(t.Context(), tag)))
	}
	everywhere(lab, see, "green re red red\x00d")
	lab.Cut(sim.Span(0, 5), sim.Span(5, 10))
	must(t, done(set(7).Remove(t.Context(), "red")))
	must(t, done(set(7).Remove(t.Context(), "green")))
	lab.Advance(time.Second)
	must(t, done(set(2).Add(t.Context(), "red")))
	lab.Heal()
	everywhere(lab, see, "re red red\x00d")
	must(t, done(set(3).Clear(t.Context())))
	everywhere(lab, see, "")
}

func TestARegisterShowsItsConflicts(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 10, Seed: 3})
	register := func(i int) sim.Register { return lab.Node(i).Facts("").Register("owner") }
	see := func(f sim.Facts) string {
		var values []string
		for _, v := range f.Register("owner").Values() {
			values = append(values, v.Value)
		}
		return strings.Join(values, " ")
	}
	must(t, done(register(0).Put(t.Context(), "ann")))
	must(t, done(register(0).Put(t.Context(), "bob")))
	everywhere(lab, see, "bob")
	lab.Cut(sim.Span(0, 5), sim.Span(5, 10))
	must(t, done(register(1).Put(t.Context(), "eve")))
	lab.Advance(time.Second)
	must(t, done(register(8).Put(t.Context(), "joe")))
	lab.Heal()
	everywhere(lab, see, "joe eve")
	if c := lab.Node(2).Facts("").Conflicts(); len(c) != 1 || c[0].Key != "owner" || len(c[0].Values) != 2 {
		t.Errorf("conflicts %+v", c)
	}
	must(t, done(register(4).Put(t.Context(), "kim")))
	everywhere(lab, see, "kim")
	if c := lab.Node(2).Facts("").Conflicts(); len(c) != 0 {
		t.Errorf("conflicts are left: %+v", c)
	}
	must(t, done(register(4).Delete(t.Context())))
	everywhere(lab, see, "")
}

func TestFactsOfASimulatedNodeAreHandledWhileTimePasses(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 3, Seed: 4})
	facts := lab.Node(0).Facts("")
	_, err := facts.Put(t.Context(), "mode", "dark")
	must(t, err)
	var told []string
	lab.Node(2).Facts("").Handle(t.Context(), "", func(ctx context.Context, c sim.Change) {
		told = append(told, strings.TrimSpace(fmt.Sprint(c.Kind, " ", c.Fact.Key, " ", c.Fact.Value)))
	})
	if told != nil {
		t.Errorf("a handler runs before time passes: %q", told)
	}
	lab.Advance(time.Second)
	_, err = facts.Delete(t.Context(), "mode")
	must(t, err)
	lab.Advance(time.Second)
	if want := []string{"resync", "current", "set mode dark", "deleted mode"}; !slices.Equal(told, want) {
		t.Errorf("the handler got %q, want %q", told, want)
	}
	for c := range facts.Watch(t.Context(), "") { // ends, since nothing more comes
		told = append(told, c.Kind.String())
	}
	lab.Pause(1)
	if _, err := lab.Node(1).Facts("").Put(t.Context(), "k", "v"); !errors.Is(err, sim.ErrPaused) {
		t.Errorf("Put on a frozen node = %v, want ErrPaused", err)
	}
}

// Values with a lifetime end at all nodes, without another write.
func TestFactsEndOnTheirTerms(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 5, Seed: 5})
	facts := lab.Node(4).Facts("")
	_, err := facts.On(sim.Terms{TTL: 10 * time.Second}).Put(t.Context(), "brief", "x")
	must(t, err)
	leased := facts.On(sim.Terms{Lease: true})
	_, err = leased.Put(t.Context(), "leader", "n4")
	must(t, err)
	must(t, done(leased.Set("online").Add(t.Context(), "n4")))
	must(t, done(lab.Node(1).Facts("").On(sim.Terms{Lease: true}).Set("online").Add(t.Context(), "n1")))
	see := func(f sim.Facts) string {
		var all []string
		for fact := range f.All() {
			all = append(all, fact.Key)
		}
		return fmt.Sprintf("%v %v", all, slices.Collect(f.Set("online").All()))
	}
	var told []string
	lab.Node(0).Facts("").Handle(t.Context(), "", func(_ context.Context, c sim.Change) {
		told = append(told, c.Kind.String()+" "+c.Fact.Key)
	})
	everywhere(lab, see, "[brief leader] [n1 n4]")
	everywhere(lab, see, "[leader] [n1 n4]")
	lab.Kill(4)
	everywhere(lab, see, "[] [n1]")
	for _, want := range []string{"expired brief", "voided leader", "merged online"} {
		if !slices.Contains(told, want) {
			t.Errorf("the change %q was not reported; got %q", want, told)
		}
	}
}

// A register and an element of a set are rewritten many times while a node is cut off. While the
// node catches up, it shows the old values until it has all the new ones.
func TestANodeThatCatchesUpShowsNoGap(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 5, Seed: 3, Network: sim.Network{Latency: 50 * time.Millisecond}})
	lab.Advance(5 * time.Second)
	writer, reader := lab.Node(0).Facts("app"), lab.Node(4).Facts("app")
	write := func(turn int) {
		must(t, done(writer.Register("leader").Put(t.Context(), fmt.Sprint(turn))))
		must(t, done(writer.Set("live").Add(t.Context(), "worker")))
		for i := range 300 {
			must(t, done(writer.Put(t.Context(), fmt.Sprint(turn, ".", i), strings.Repeat("x", 5000))))
		}
	}
	see := func() string {
		var values []string
		for _, v := range reader.Register("leader").Values() {
			values = append(values, v.Value)
		}
		return fmt.Sprint(values, reader.Set("live").Has("worker"))
	}
	write(0)
	lab.Advance(5 * time.Second)
	lab.Cut(sim.Span(4, 5), sim.Span(0, 4))
	for turn := range 10 {
		write(turn + 1)
		lab.Advance(2 * time.Second)
	}
	lab.Heal()
	seen := []string{see()}
	for range 3000 {
		lab.Advance(10 * time.Millisecond)
		if now := see(); now != seen[len(seen)-1] {
			seen = append(seen, now)
		}
	}
	if want := []string{"[0] true", "[10] true"}; !slices.Equal(seen, want) {
		t.Errorf("a reader has seen %q, want %q", seen, want)
	}
}

// A large value and the deletion of the one before it arrive together, however they travel.
func TestALargeRegisterIsNeverEmpty(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 5, Seed: 1, Network: sim.Network{Latency: 50 * time.Millisecond}})
	lab.Advance(5 * time.Second)
	register := func(i int) sim.Register { return lab.Node(i).Facts("").Register("page") }
	must(t, done(register(0).Put(t.Context(), "first")))
	lab.Advance(3 * time.Second)
	for turn := range 5 {
		must(t, done(register(0).Put(t.Context(), fmt.Sprint(turn)+strings.Repeat("x", 200_000))))
		for range 150 {
			lab.Advance(10 * time.Millisecond)
			for i := range 5 {
				if n := len(register(i).Values()); n != 1 {
					t.Fatalf("node %d shows %d values after write %d", i, n, turn)
				}
			}
		}
	}
}

// Older values that a register keeps count towards its limit, but the same value always fits.
func TestARegisterHasOneLimit(t *testing.T) {
	t.Parallel()
	lab := sim.New(t, sim.Options{Nodes: 2, Seed: 1})
	page := lab.Node(0).Facts("").Register("page")
	for range 2 {
		must(t, done(page.Put(t.Context(), strings.Repeat("x", 508<<10))))
		if _, err := page.Put(t.Context(), strings.Repeat("x", 509<<10)); !errors.Is(err, hearsay.ErrFactValue) {
			t.Errorf("509 KiB: %v", err)
		}
	}
}
