package sim

import (
	"testing"
	"time"
)

// A node that is frozen or slow hides an expired value late. Its readers do not see it meanwhile,
// and an update does not start from it.
func TestLateNodesShowNoExpiredValue(t *testing.T) {
	t.Parallel()
	l := New(t, Options{Nodes: 3, Seed: 1})
	if _, err := l.Node(0).Facts("").On(Terms{TTL: 2 * time.Second}).Put(t.Context(), "k", "v"); err != nil {
		t.Fatal(err)
	}
	l.Advance(time.Second)
	facts := l.Node(1).Facts("")
	l.Pause(1)
	if _, found := facts.Get("k"); !found {
		t.Fatal("the value has not arrived")
	}
	l.Advance(2 * time.Second)
	if f, found := facts.Get("k"); found {
		t.Errorf("a frozen node shows %+v", f)
	}
	l.Resume(1)
	_, err := facts.UpdateLocal(t.Context(), "k", func(f Fact, found bool) (string, error) {
		if found {
			t.Errorf("an update starts from %+v", f)
		}
		return "w", nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestAnElementStaysUntilItsLastAdditionEnds(t *testing.T) {
	t.Parallel()
	hour, minute, leased := Terms{TTL: time.Hour}, Terms{TTL: time.Minute}, Terms{Lease: true}
	for _, terms := range [][2]Terms{{leased, leased}, {{}, leased}, {hour, leased}, {leased, minute}, {{}, minute}, {hour, minute}} {
		lab := New(t, Options{Nodes: 3, Seed: 1})
		for i := range terms {
			if _, err := lab.Node(i).Facts("").On(terms[i]).Set("online").Add(t.Context(), "ann"); err != nil {
				t.Fatal(err)
			}
			lab.Advance(time.Second)
		}
		lab.Kill(1)
		lab.Advance(2 * time.Minute)
		if !lab.Node(2).Facts("").Set("online").Has("ann") {
			t.Errorf("the element added with %+v has ended with the one added with %+v", terms[0], terms[1])
		}
	}
}
