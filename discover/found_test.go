package discover

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/sim"
)

// offering returns the services of a node with some instances of web. Every second one has the tag "even".
func offering(t testing.TB, instances int) *Services {
	t.Helper()
	lab := sim.New(t, sim.Options{Nodes: 1, Seed: 1})
	s, err := Of(lab.Node(0))
	if err != nil {
		t.Fatal(err)
	}
	for i := range instances {
		if err := s.Register(Service{Name: "web", ID: strconv.Itoa(i), Port: 1 + i, Tags: []string{"even", "odd"}[i%2:][:1]}); err != nil {
			t.Fatal(err)
		}
	}
	lab.Advance(time.Second)
	return s
}

func TestFindAllocatesNothingUntilTheServiceChanges(t *testing.T) {
	s := offering(t, 10)
	want := func(all, even int) {
		t.Helper()
		allocations := testing.AllocsPerRun(10, func() {
			if a, e := len(s.Find("web")), len(s.Find("web", "even")); a != all || e != even {
				t.Fatalf("%d instances, of which %d are even, want %d and %d", a, e, all, even)
			}
		})
		if allocations > 0 {
			t.Errorf("%v allocations", allocations)
		}
	}
	want(10, 5)
	if err := s.Report("0", Failing, ""); err != nil {
		t.Fatal(err)
	}
	want(9, 4)
}

func TestACallerThatChangesAResultDoesNotMisleadLaterCallers(t *testing.T) {
	s := offering(t, 4)
	want := slices.Clone(s.Find("web"))
	for _, change := range []func([]Instance){slices.Reverse[[]Instance], func(all []Instance) { clear(all[3:]) }} {
		change(s.Find("web"))
		if got := s.Find("web"); !slices.EqualFunc(got, want, same) {
			t.Errorf("found %v, want %v", got, want)
		}
	}
}

func TestRememberedResultsAreBounded(t *testing.T) {
	s := offering(t, 1)
	for i := range 3 * resultsMax {
		s.Find(strconv.Itoa(i))
	}
	if n := len(s.results.byQuery); n > resultsMax {
		t.Errorf("%d results", n)
	}
}

func BenchmarkFind(b *testing.B) {
	for _, instances := range []int{100, 1000} {
		b.Run(fmt.Sprint(instances, " instances"), func(b *testing.B) {
			s := offering(b, instances)
			b.ReportAllocs()
			for b.Loop() {
				s.Find("web")
			}
		})
	}
}
