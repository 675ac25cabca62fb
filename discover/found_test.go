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

func TestFindAllocatesTwiceForAnyNumberOfInstancesWithoutMetadata(t *testing.T) {
	s := offering(t, 10)
	want := func(all, even int) {
		t.Helper()
		allocations := testing.AllocsPerRun(10, func() {
			if a, e := len(s.Find("web")), len(s.Find("web", "even")); a != all || e != even {
				t.Fatalf("%d instances, of which %d are even, want %d and %d", a, e, all, even)
			}
		})
		if allocations > 4 {
			t.Errorf("%v allocations for two calls", allocations)
		}
	}
	want(10, 5)
	if err := s.Report("0", Failing, ""); err != nil {
		t.Fatal(err)
	}
	want(9, 4)
}

func TestEachCallerOwnsItsResult(t *testing.T) {
	s := offering(t, 3)
	registered := Service{Name: "web", Tags: []string{"a"}, Meta: map[string]string{"role": "primary"}}
	if err := s.Register(registered); err != nil {
		t.Fatal(err)
	}
	want := fmt.Sprint(s.Find("web"))
	registered.Tags[0] = "changed"
	clear(registered.Meta)
	for name, read := range map[string]func() []Instance{
		"Find":  func() []Instance { return s.Find("web") },
		"All":   func() []Instance { return s.All("web") },
		"Watch": func() []Instance { return slices.Collect(s.Watch(t.Context(), "web"))[0] },
	} {
		earlier, changed := read(), read()
		changed[0].Tags = append(changed[0].Tags, "more")
		if !slices.Equal(changed[1].Tags, earlier[1].Tags) {
			t.Errorf("%s: an append to the tags of one instance gave the next one %q", name, changed[1].Tags)
		}
		for _, i := range changed {
			clear(i.Tags)
			clear(i.Meta)
		}
		clear(changed)
		if before, after := fmt.Sprint(earlier), fmt.Sprint(read()); before != want || after != want {
			t.Errorf("%s: an earlier caller has %s, and a later one %s, want %s", name, before, after, want)
		}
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

func BenchmarkFindWithMetadata(b *testing.B) {
	s := offering(b, 0)
	for i := range 100 {
		if err := s.Register(Service{Name: "web", ID: strconv.Itoa(i), Meta: map[string]string{"role": "replica", "version": "2"}}); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportAllocs()
	for b.Loop() {
		s.Find("web")
	}
}
