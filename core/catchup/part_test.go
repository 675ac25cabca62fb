package catchup

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// loadedMember returns member b, which is loaded.
func loadedMember(f Founding, empty bool) []Member {
	return []Member{{ID: member.NodeID{'b'}, Saved: Saved{Loaded, f}, Empty: empty}}
}

func TestWhichClusterEndsHalfASync(t *testing.T) {
	const met = 150
	before, own, after := Founding{Time: 50}, Founding{Time: 100}, Founding{Time: 200}
	const waits, loads = "0s loading, 2s lost, 32s lost+all", "0s loading, 2s lost, 10s loading, 10.1s loaded"
	for name, tt := range map[string]struct {
		source Saved
		then   []Member
		want   string
	}{
		"release 0.5, then an empty new founder":    {Saved{}, loadedMember(after, true), waits},
		"release 0.5, then a new cluster with data": {Saved{}, loadedMember(after, false), waits},
		"release 0.5, then its upgrade":             {Saved{}, loadedMember(ancient(), false), loads},
		"release 0.5, then an operator's decision":  {Saved{}, loadedMember(Founding{Time: after.Time, Gaps: 1}, false), loads},
		"a quiet source, then its founder":          {Saved{}, loadedMember(own, true), loads},
		"an older founder that is empty":            {Saved{Loaded, own}, loadedMember(before, true), waits},
		"an older cluster":                          {Saved{Loaded, own}, loadedMember(before, false), loads},
		"its own founder, which is empty":           {Saved{Loaded, own}, loadedMember(own, true), loads},
	} {
		got := story(Saved{}, func(now, _ time.Duration, source byte) Sight {
			sight := Sight{HasFacts: true, Wall: met + int64(now)}
			switch {
			case now < 2*s:
				sight.Members, sight.Fetch = of(Unmarked, tt.source), Fetch{Answered: true}
			case now >= 10*s:
				sight.Members, sight.Fetch = tt.then, Fetch{Complete: source == 'b'}
			}
			return sight
		})
		if got != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, tt.want)
		}
	}
}

func TestARestartBesideANewFounderDoesNotLoadFromIt(t *testing.T) {
	unsure := New(0, self, Saved{}).Step(0, &Sight{Members: []Member{{ID: member.NodeID{'a'}, Unread: true}}}).Saved
	for name, tt := range map[string]struct {
		saved    Saved
		hasFacts bool
		want     string
	}{
		"unsure, with facts":       {unsure, true, "0s peers, 5s peers+facts, 30s lost+all"},
		"unsure, without facts":    {unsure, false, "0s loading, 100ms loaded"},
		"a directory of 0.5":       {Presumed(true), true, "0s starting, 300ms loading, 400ms first"},
		"loaded before":            {Saved{Loaded, older}, true, "0s starting, 300ms loading, 400ms first"},
		"a program that has peers": {Presumed(true), false, "0s loading, 100ms loaded"},
	} {
		got := story(tt.saved, func(_, _ time.Duration, _ byte) Sight {
			return Sight{Found: Found{Missing: true}, Members: loadedMember(younger, true), Fetch: everything, HasFacts: tt.hasFacts, Wall: older.Time}
		})
		if got != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, tt.want)
		}
	}
}

func TestOneBootstrapEndsTheWaitOfAllWhoKnowNoFounding(t *testing.T) {
	for _, f := range []Founding{noLaterThan(2), {}} {
		first, second := New(0, self, Saved{Syncing, noLaterThan(1)}), New(0, self, Saved{Syncing, f})
		second.Bootstrap(&Sight{Wall: 9})
		saved, _ := ParsePublished(second.Step(0, new(Sight)).Publish)
		if !first.IsSource(Member{Saved: saved}) {
			t.Errorf("after %+v it publishes %+v", f, saved)
		}
	}
}

// All were killed before the founder had saved its founding.
func TestOneBootstrapEndsTheWaitOfThoseWhoKnowTheFounding(t *testing.T) {
	part := Saved{Syncing, Founding{Time: 1, Node: 1}}
	founder, sight := New(0, self, Saved{}), &Sight{Members: of(MarkStarting, part), Wall: 9}
	founder.Step(0, sight)
	founder.Bootstrap(sight)
	saved, _ := ParsePublished(founder.Step(0, sight).Publish)
	if saved.State != Loaded || !New(0, self, part).IsSource(Member{Saved: saved}) {
		t.Errorf("it publishes %+v", saved)
	}
}

// In a rush of joins no fetch is answered in time, and records keep arriving.
func TestAFounderStaysLoadedBesideMembersThatShowNoData(t *testing.T) {
	for name, tt := range map[string]struct {
		other          Member
		factsArrive    bool
		becomesUnready bool
	}{
		"a quiet node":          {other: Member{Tells: true, Unread: true}},
		"facts before its mark": {Member{Tells: true, Unread: true}, true, true},
		"release 0.5":           {Member{Unread: true}, false, true},
		"an older cluster":      {Member{Tells: true, Saved: Saved{Loaded, Founding{Time: 1}}}, false, true},
	} {
		m := New(0, self, Saved{})
		tt.other.ID = member.NodeID{'a'}
		m.Step(0, &Sight{Wall: 9})
		var d Decision
		for i := range 10 {
			d = m.Step(member.Time(0).Add(time.Duration(i)*s), &Sight{Members: []Member{tt.other}, Fetch: Fetch{Progress: uint64(i), Arriving: tt.factsArrive}})
		}
		if (d.Err != nil) != tt.becomesUnready {
			t.Errorf("%s: %+v", name, d)
		}
	}
}

func TestAFetchIsNotRepeatedIfTheJoinHasBroughtAll(t *testing.T) {
	for _, hasAll := range []bool{false, true} {
		m, sight := New(0, self, Saved{}), &Sight{Members: loadedMember(older, false), HasAll: hasAll}
		first, second := m.Step(0, sight), m.Step(member.Time(0).Add(retryMin), sight)
		if first.Err == nil || first.Fetch.IsZero() || (second.Err == nil) != hasAll || second.Fetch.IsZero() != hasAll {
			t.Errorf("it has all: %t; first %+v, then %+v", hasAll, first, second)
		}
	}
}

func TestANewNodeLoadsFromAClusterWhoseClockIsAhead(t *testing.T) {
	got := story(Saved{}, func(now, _ time.Duration, _ byte) Sight {
		if now < s {
			return Sight{Members: of(MarkStarting, Saved{State: Syncing})}
		}
		return Sight{Members: loadedMember(younger, true), Fetch: everything}
	})
	if want := "0s lost, 1s loading, 1.1s loaded"; got != want {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
}

func TestFactsFromAMemberThatDiesUnreadAreAPart(t *testing.T) {
	got := story(Saved{}, func(now, _ time.Duration, _ byte) Sight {
		company := Member{ID: member.NodeID{'b'}, Mark: MarkStarting}
		if now < 2*s {
			return Sight{Members: []Member{{ID: member.NodeID{'a'}, Unread: true}, company}, HasFacts: now > s}
		}
		return Sight{Members: []Member{company}, HasFacts: true, Fetch: everything}
	})
	if want := "0s loading, 2s lost, 32s lost+all"; got != want {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
}

func TestTheEndOfAMemberWhoseMarkCameLateLeavesNoPart(t *testing.T) {
	got := story(Saved{}, func(now, _ time.Duration, _ byte) Sight {
		sight := Sight{Members: with(MarkStarting), HasFacts: true, Fetch: everything}
		late := Member{ID: member.NodeID{'b'}, Mark: MarkSearching}
		if now == 0 {
			late.Mark, late.Unread = Unmarked, true
		}
		if now < s {
			sight.Members = append(sight.Members, late)
		}
		return sight
	})
	if want := "0s loading, 100ms starting, 1.3s loading, 1.4s first"; got != want {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
}

func TestAFounderStaysEmptyOnlyWithFactsThatAClusterMayHaveSent(t *testing.T) {
	for its, want := range map[State]bool{Searching: false, Syncing: true} {
		m := New(0, self, Saved{})
		m.Step(0, &Sight{Wall: 1})
		d := m.Step(1, &Sight{Members: of(MarkStarting, Saved{State: its}), HasFacts: true})
		if got := SaysEmpty(d.Publish); got != want {
			t.Errorf("beside a member in state %d: %v", its, got)
		}
	}
}
