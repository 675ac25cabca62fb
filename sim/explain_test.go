package sim

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// story returns the kinds of the steps, in order.
func story(t *testing.T, n *Node, nameOrID string) []string {
	t.Helper()
	x, err := n.Explain(nameOrID)
	if err != nil {
		t.Fatal(err)
	}
	var kinds []string
	for _, s := range x.Steps {
		t.Logf("%8v %s %s", s.Time.Sub(Birth()).Round(time.Millisecond), x.Member.Name, s.Text)
		if s.Text == "" || s.Times < 1 || s.Last.Before(s.Time) {
			t.Errorf("invalid step: %+v", s)
		}
		kinds = append(kinds, s.Kind)
	}
	return kinds
}

func TestADeathIsExplainedFromTheFirstDoubt(t *testing.T) {
	t.Parallel()
	l := New(t, Options{Nodes: 5, Seed: 1})
	if steps := story(t, l.Node(0), "n4"); len(steps) > 0 {
		t.Errorf("steps %v for a member that was never suspected, want none", steps)
	}
	l.Kill(4)
	l.AdvanceUntil(time.Minute, "a death", func() bool { return l.cluster.All(member.Dead, 4) })
	steps := story(t, l.Node(0), "n4")
	suspected, accused := slices.Index(steps, "member-suspected"), slices.Index(steps, "member-accused")
	if suspected < 0 || accused < 0 || steps[len(steps)-1] != "member-died" {
		t.Errorf("steps %v, want a suspicion, its confirmation, and the death at the end", steps)
	}
	l.Start(4)
	l.AdvanceUntil(time.Minute, "a return", l.Converged)
	if steps := story(t, l.Node(0), l.Node(4).ID().String()); steps[len(steps)-1] != "member-joined" {
		t.Errorf("steps %v, want the return at the end", steps)
	}
	if _, err := l.Node(0).Explain("n9"); !errors.Is(err, ErrUnknownMember) {
		t.Errorf("Explain of an unknown name = %v, want ErrUnknownMember", err)
	}
}

// Steps that repeat are kept as one. Otherwise late answers would push out all other steps on
// lossy links.
func TestRepeatedStepsAreKeptAsOne(t *testing.T) {
	t.Parallel()
	l := New(t, Options{Nodes: 3, Seed: 1, Network: Network{Latency: time.Millisecond, Loss: 0.2}})
	l.Advance(10 * time.Minute)
	x, err := l.Node(0).Explain("n1")
	if err != nil {
		t.Fatal(err)
	}
	most := 0
	for _, s := range x.Steps {
		if s.Kind == "probe-late" {
			most = max(most, s.Times)
		}
	}
	if most < 3 || len(x.Steps) > 32 {
		t.Errorf("at most %d late answers in one of %d steps", most, len(x.Steps))
	}
}

// The disk of n7 hangs: n7 answers every probe and fails every request. Reports from three users
// are enough for its witnesses to list it as degraded. No node declares it dead.
func TestAGrayFailureIsSeenByThoseWhoUseIt(t *testing.T) {
	t.Parallel()
	l := New(t, Options{Nodes: 12, Seed: 1})
	gray := l.Node(7)
	degraded := func() (seen []int) {
		for _, n := range l.Running() {
			if m, _ := n.LookupID(gray.ID()); m.Degraded == "application" {
				seen = append(seen, n.Index())
			}
		}
		return seen
	}
	for range 10 {
		for _, user := range []int{1, 2, 3} {
			l.Node(user).Report(gray.ID(), Failing, "put")
		}
		l.Advance(time.Second)
	}
	if seen := degraded(); len(seen) < 8 || !slices.Contains(seen, 1) || slices.Contains(seen, 7) {
		t.Errorf("n7 is degraded at nodes %v, want its users and its witnesses", seen)
	}
	steps := story(t, l.Node(1), "n7")
	if !slices.Contains(steps, "member-reported") || !slices.Contains(steps, "member-degraded") {
		t.Errorf("steps %v", steps)
	}
	l.Advance(30 * time.Second)
	if seen := degraded(); len(seen) > 0 {
		t.Errorf("n7 is still degraded at nodes %v half a minute after the last report", seen)
	}
	if s := l.Stats(); s.Suspicions+s.Deaths > 0 {
		t.Errorf("reports caused %d suspicions and %d deaths, want none", s.Suspicions, s.Deaths)
	}
}
