package sim

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
)

// The catalog of services stops offering the instances of a confirmed or unreachable suspect.

// forbidDoubts fails the test when a node doubts a member that healthy calls healthy.
func forbidDoubts(t *testing.T, l *Lab, healthy func(observer, subject int) bool) {
	for observer, n := range l.Running() {
		n.OnEvent(func(e Event) {
			subject, _ := l.cluster.Index(e.Member.ID)
			doubted := e.Member.Confirmed || e.Member.Unreachable || e.Member.MetaOverdue || e.Kind == Died
			if doubted && healthy(observer, subject) {
				t.Errorf("%d nodes, at %v: n%d doubts n%d: %v", l.Len(), l.Now(), observer, subject, e.Kind)
			}
		})
	}
}

// Small clusters are the hardest case, since they have few witnesses.
func TestNobodyIsDoubtedInAnHourOfLoss(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for _, nodes := range []int{2, 3, 4, 10} {
		l := New(t, Options{Nodes: nodes, Seed: 1})
		forbidDoubts(t, l, func(_, _ int) bool { return true })
		lossy := DefaultNetwork()
		lossy.Loss = 0.2
		l.SetNetwork(lossy)
		l.Advance(time.Hour)
	}
}

// After a partition each side hears from the other that its own members are dead.
func TestNobodyIsDoubtedOnItsOwnSideOfAPartition(t *testing.T) {
	testsize.Large(t)
	t.Parallel()
	for seed := range uint64(24) {
		lasts := []time.Duration{8 * time.Second, 90 * time.Second}[seed%2]
		l := New(t, Options{Nodes: 20, Seed: seed / 2})
		l.Advance(30 * time.Second)
		forbidDoubts(t, l, func(observer, subject int) bool { return (observer < 10) == (subject < 10) })
		l.Cut(Span(0, 10), Span(10, 20))
		l.Advance(lasts)
		l.Heal()
		l.Advance(time.Minute)
	}
}

func TestEventsTellOfOverdueMetadata(t *testing.T) {
	t.Parallel()
	l := New(t, Options{Nodes: 4, Seed: 1})
	l.Advance(10 * time.Second)
	var told []string
	l.Node(1).OnEvent(func(e Event) {
		if e.Kind == MetaOverdue || e.Kind == MetaCurrent {
			told = append(told, fmt.Sprint(e.Kind, " ", e.Member.Name, " ", e.Member.MetaOverdue))
		}
	})
	l.SetLinkFault([]int{0}, Span(1, 4), LinkFault{MTU: 700})
	if err := l.Node(0).SetMeta(t.Context(), "tags", make([]byte, 2000)); err != nil {
		t.Fatal(err)
	}
	l.Advance(time.Minute)
	l.Heal()
	l.Advance(2 * time.Minute)
	if want := []string{"meta-overdue n0 true", "meta-current n0 false"}; !slices.Equal(told, want) {
		t.Errorf("events %q, want %q", told, want)
	}
}

func TestASilentHostIsConfirmedByAll(t *testing.T) {
	t.Parallel()
	for seed := range uint64(10) {
		l := New(t, Options{Nodes: 10, Seed: seed})
		l.Advance(10*time.Second + time.Duration(seed)*100*time.Millisecond)
		told := 0
		for _, n := range l.Running() {
			n.OnEvent(func(e Event) {
				if e.Member.Confirmed {
					told++
				}
			})
		}
		l.Kill(9)
		l.AdvanceUntil(2600*time.Millisecond, "an event at each member", func() bool { return told == 9 })
	}
}
