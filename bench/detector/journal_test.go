package detector

import (
	"slices"
	"testing"
	"time"
)

func TestAJournalKeepsEveryLeaveAndThePresentViews(t *testing.T) {
	j := newJournal(3)
	j.joined(0, 1)
	j.left(2, 0, 1)
	j.left(3, 0, 1)
	if j.holds(0, 1) {
		t.Error("a member that has left is still in the view")
	}
	j.joined(0, 1)
	want := []sighting{{2, 0, 1}, {3, 0, 1}}
	if got := j.since(0); !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	if got := j.since(3); !slices.Equal(got, want[1:]) {
		t.Errorf("since 3: %v", got)
	}
	if !j.holds(0, 1) || j.holds(1, 0) {
		t.Error("want node 1 in the view of node 0, and not the reverse")
	}
	j.restart(0)
	if j.holds(0, 1) {
		t.Error("a restarted node still has its old view")
	}
}

// still is a system in which nothing happens by itself.
type still struct {
	system
	now  time.Duration
	full func(now time.Duration) bool
}

func (s *still) Now() time.Duration  { return s.now }
func (s *still) Run(d time.Duration) { s.now += d }
func (s *still) Holds(int, int) bool { return s.full(s.now) }

func TestFullViewsMustLast(t *testing.T) {
	const second = time.Second
	for _, c := range []struct {
		full  func(now time.Duration) bool
		after time.Duration
		ok    bool
	}{
		{func(time.Duration) bool { return true }, 0, true},
		{func(now time.Duration) bool { return now < second || now >= 7*second }, 7 * second, true},
		{func(now time.Duration) bool { return now >= 20*second }, 0, false},
		{func(time.Duration) bool { return false }, 0, false},
	} {
		w := newWorld(&still{full: c.full}, newNetwork(1, 4), newJournal(4), nil)
		if after, ok := w.steady(10*second, 3*second); after != c.after || ok != c.ok {
			t.Errorf("%v, %v, want %v, %v", after, ok, c.after, c.ok)
		}
	}
}

// Events about healthy nodes are counted separately for healthy observers. Of each observer,
// the first event about a faulty node counts.
func TestFiguresTellHealthyObserversApart(t *testing.T) {
	w := newWorld(&still{}, newNetwork(1, 4), newJournal(4), nil)
	w.faulty[3] = true
	for _, s := range []struct{ second, observer, subject int }{{1, 3, 0}, {2, 1, 0}, {3, 0, 3}, {4, 1, 3}, {6, 2, 3}, {7, 0, 3}} {
		w.journal.left(time.Duration(s.second)*time.Second, s.observer, s.subject)
	}
	w.addFalse()
	w.addDetection(3)
	want := []float64{2, 1, 3, 6}
	for i, f := range w.figures {
		if f.Value == nil || *f.Value != want[i] {
			t.Errorf("%s is %v, want %v", f.Name, f.Value, want[i])
		}
	}
}
