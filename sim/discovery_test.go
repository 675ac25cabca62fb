package sim

import (
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
)

// failures returns the events of mass failures since the last call, with how many
// were held.
func failures(n *Node) (all []Event) {
	for _, e := range n.Events() {
		if e.Kind == PartitionSuspected || e.Kind == PartitionOver {
			all = append(all, e)
		}
	}
	return all
}

// Half of a cluster is cut off for three minutes. Each side lists the other's members as dead, but
// discovery keeps showing them with their metadata.
func TestACutEmptiesNoCatalogue(t *testing.T) {
	t.Parallel()
	l := New(t, Options{Nodes: 16, Seed: 1})
	n, far := l.Node(0), l.Node(12)
	set(t, far, "service", "db")
	l.AdvanceUntil(time.Second, "agreement", l.Converged)
	l.Cut(Span(0, 8), Span(8, 16))
	seen := n.Discovery()
	for range 36 {
		l.Advance(5 * time.Second)
		if len(seen.Members()) != 16 {
			t.Fatalf("%d members are discovered after %v", len(seen.Members()), l.Now())
		}
	}
	if m, _ := n.LookupID(far.ID()); m.State != member.Dead || !m.Held {
		t.Errorf("a member behind the cut is %s, held: %v, want dead and held", m.State, m.Held)
	}
	if m, found := seen.LookupID(far.ID()); !found || m.State != member.Suspect {
		t.Errorf("discovered: %v, %s, want a suspect", found, m.State)
	}
	if meta := seen.MetaOf(far.ID()); string(meta["service"]) != "db" || n.MetaOf(far.ID()) != nil {
		t.Errorf("the member's metadata is %v in discovery and %v in the node", meta, n.MetaOf(far.ID()))
	}
	if all := failures(n); len(all) == 0 || all[len(all)-1].Count != 8 {
		t.Errorf("events %+v, want the last one to count eight held members", all)
	}
	l.Heal()
	l.AdvanceUntil(2*time.Minute, "a whole cluster", l.Converged)
	if all := failures(n); len(all) == 0 || all[len(all)-1].Kind != PartitionOver || seen.Held() != 0 {
		t.Errorf("events %+v and %d held after the cut has healed", all, seen.Held())
	}
}

// Deaths in a partition are no flaps: otherwise a hash ring that has kept the members would drop them
// when they return.
func TestMembersStayInDiscoveryOverRepeatedPartitions(t *testing.T) {
	t.Parallel()
	l := New(t, Options{Nodes: 8, Seed: 1})
	seen := l.Node(0).Discovery()
	for round := range 3 {
		l.Cut(Span(0, 5), Span(5, 8))
		l.AdvanceUntil(2*time.Minute, "three deaths", func() bool { return seen.Held() == 3 })
		l.Heal()
		l.AdvanceUntil(2*time.Minute, "a whole cluster", l.Converged)
		if n := len(seen.Members()); n != 8 {
			t.Fatalf("%d members are discovered after partition %d", n, round+1)
		}
	}
}

// Half of a cluster dies for good. Discovery drops these members only after ten minutes.
func TestAPartitionSuspectedIsBelievedInTheEnd(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	l := New(t, Options{Nodes: 8, Seed: 1})
	for i := range 4 {
		l.Kill(4 + i)
	}
	seen := l.Node(0).Discovery()
	l.AdvanceUntil(time.Minute, "a hold", func() bool { return seen.Held() == 4 })
	held := l.AdvanceUntil(time.Hour, "its end", func() bool { return seen.Held() == 0 })
	if held < 9*time.Minute || held > 10*time.Minute || len(seen.Members()) != 4 {
		t.Errorf("held for %v, then %d members", held, len(seen.Members()))
	}
	l.Advance(time.Hour)
	if seen.Held() != 0 || len(failures(l.Node(0))) == 0 {
		t.Error("dead members are held again, or no partition event was reported")
	}
}

// Single deaths, even one after another, do not count as a mass failure.
func TestFewFailuresHoldNobody(t *testing.T) {
	t.Parallel()
	l := New(t, Options{Nodes: 9, Seed: 1})
	seen := l.Node(0).Discovery()
	for i := range 4 {
		l.Kill(8 - i)
		l.AdvanceUntil(time.Minute, "a death", func() bool { return l.cluster.All(member.Dead, 8-i) })
		if seen.Held() != 0 || len(seen.Members()) != 8-i {
			t.Errorf("%d held, %d members after %d deaths", seen.Held(), len(seen.Members()), i+1)
		}
		l.Advance(2 * time.Minute)
	}
	if slices.ContainsFunc(l.Node(0).Members(), func(m Member) bool { return m.Held }) {
		t.Error("a member is held after single deaths")
	}
}

// A link that fails for 20 s and works for 20 s makes a member flap. Programs that read discovery
// see it leave once, and return when it has been stable for a while.
func TestAFlappingMemberReturnsOnce(t *testing.T) {
	testsize.Medium(t)
	t.Parallel()
	l := New(t, Options{Nodes: 12, Seed: 1})
	n, flapping := l.Node(0), l.Node(5)
	changes, found := 0, true
	look := func() {
		if _, now := n.Discovery().LookupID(flapping.ID()); now != found {
			changes, found = changes+1, now
		}
	}
	rest := append(Span(0, 5), Span(6, 12)...)
	for range 8 {
		l.Cut([]int{5}, rest)
		for range 20 {
			l.Advance(time.Second)
			look()
		}
		l.Heal()
		for range 20 {
			l.Advance(time.Second)
			look()
		}
	}
	if m, _ := n.LookupID(flapping.ID()); m.State != member.Alive || !m.Flapping || found {
		t.Errorf("the member is %s, flapping: %v, discovered: %v", m.State, m.Flapping, found)
	}
	for range 1200 {
		l.Advance(time.Second)
		look()
	}
	if !found || changes > 4 {
		t.Errorf("discovered at the end: %v, after %d changes, want true after at most 4", found, changes)
	}
}

// Two of six members crash, and others take their names: discovery
// lists six members, none of them held, and no cut is suspected.
func TestReplacedMembersAreNotMissing(t *testing.T) {
	t.Parallel()
	l := Prepare(t, Options{Nodes: 8, Seed: 1})
	for i := range 6 {
		l.Start(i)
	}
	l.AdvanceUntil(time.Minute, "a formed cluster", l.Converged)
	for i := range 2 {
		l.Kill(4 + i)
		l.Rename(6+i, string(l.cluster.Name(4+i)))
	}
	l.AdvanceUntil(time.Minute, "both deaths", func() bool {
		return l.cluster.All(member.Dead, 4) && l.cluster.All(member.Dead, 5)
	})
	n := l.Node(0)
	if held := n.Discovery().Held(); held != 2 {
		t.Fatalf("%d of two that failed together are held", held)
	}
	l.Start(6)
	l.AdvanceUntil(time.Second, "one successor", func() bool { return n.Discovery().Held() == 1 })
	l.Start(7)
	l.AdvanceUntil(time.Second, "both successors", func() bool { return n.Discovery().Held() == 0 })
	if all := failures(n); len(all) == 0 || all[len(all)-1].Kind != PartitionOver {
		t.Errorf("events %+v, want the end of the suspicion last", all)
	}
	if found := n.Discovery().Members(); len(found) != 6 || slices.ContainsFunc(found, func(m Member) bool { return m.State != member.Alive }) {
		t.Errorf("discovered: %+v, want six that are alive", found)
	}
}
