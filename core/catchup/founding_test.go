package catchup

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

var (
	older, younger = Founding{Time: 1}, Founding{Time: 2}
	everything     = Fetch{Answered: true, Complete: true}
)

// of returns member a, which has saved a state, with further members that are new.
func of(mark Mark, saved Saved, others ...Mark) []Member {
	members := with(append([]Mark{mark}, others...)...)
	members[0].Saved = saved
	return members
}

func TestTheFoundingRule(t *testing.T) {
	pair := func(found Found) func(_, _ time.Duration, _ byte) Sight {
		return func(_, _ time.Duration, _ byte) Sight {
			return Sight{Found: found, Members: with(MarkStarting), Fetch: everything}
		}
	}
	// dies has a source for a second, and then only another new node.
	dies := func(source Member) func(now, _ time.Duration, _ byte) Sight {
		return func(now, _ time.Duration, _ byte) Sight {
			company := Member{ID: member.NodeID{'b'}, Mark: MarkStarting}
			if now < s {
				return Sight{Members: []Member{source, company}}
			}
			return Sight{Members: []Member{company}, Fetch: everything}
		}
	}
	// meets founds a cluster, and from the ninth second on syncs from a member for five.
	meets := func(its Founding) func(now, _ time.Duration, _ byte) Sight {
		return func(now, _ time.Duration, _ byte) Sight {
			if now < 9*s {
				return Sight{Wall: younger.Time}
			}
			return Sight{Members: of(Unmarked, Saved{Loaded, its}), Fetch: Fetch{Complete: now >= 14*s}}
		}
	}
	a := member.NodeID{'a'}
	for name, tt := range map[string]struct {
		saved Saved
		world func(now, asked time.Duration, source byte) Sight
		want  string
	}{
		"all seeds have answered or refused": {Saved{}, pair(Found{Seeded: true, Met: true}), "0s starting, 300ms loading, 400ms first"},
		"a seed is silent":                   {Saved{}, pair(Found{Seeded: true, Met: true, Silent: true}), "0s silent, 5s silent+facts, 30s loading, 30.1s first"},
		"a seed is silent, and the peers are back": {
			Saved{Loaded, older}, pair(Found{Seeded: true, Met: true, Silent: true}), "0s starting, 300ms loading, 400ms first",
		},
		"a name is gone since the node was loaded": {Saved{Loaded, older}, func(_, _ time.Duration, _ byte) Sight { return Sight{Found: Found{Nameless: true}} }, "0s first"},
		"the source dies":                          {Saved{}, dies(Member{ID: a, Saved: Saved{Loaded, older}}), "0s loading, 1s lost, 31s lost+all"},
		"a source of release 0.5 dies":             {Saved{}, dies(Member{ID: a}), "0s loading, 1s lost, 31s lost+all"},
		"a member dies before its mark is here":    {Saved{}, dies(Member{ID: a, Unread: true}), "0s loading, 1s lost, 31s loading, 31.1s first"},
		"the source dies, of a node that was loaded": {
			Saved{Loaded, older}, dies(Member{ID: a, Saved: Saved{Loaded, older}}), "0s loading, 1s lost, 31s loading, 31.1s first",
		},
		"a restart in the first sync": {Saved{Syncing, older}, pair(Found{}), "0s lost, 5s lost+facts, 30s lost+all"},
		"a member has a part": {Saved{}, func(_, _ time.Duration, _ byte) Sight {
			return Sight{Members: of(MarkStarting, Saved{Syncing, older}), Fetch: everything}
		}, "0s lost, 5s lost+facts, 30s lost+all"},
		"a younger cluster is no source": {Saved{Syncing, older}, func(_, _ time.Duration, _ byte) Sight {
			return Sight{Members: of(Unmarked, Saved{Loaded, younger}), Fetch: everything}
		}, "0s lost, 5s lost+facts, 30s lost+all"},
		"an operator has decided at another member": {Saved{Syncing, older}, func(_, _ time.Duration, _ byte) Sight {
			return Sight{Members: of(Unmarked, Saved{Loaded, Founding{Time: older.Time, Gaps: 1}}), Fetch: everything}
		}, "0s loading, 100ms loaded"},
		"a member with a lower ID has the first turn": {Saved{}, func(_, _ time.Duration, _ byte) Sight {
			return Sight{Members: []Member{{ID: member.NodeID{0, 1}, Mark: MarkStarting}}, Fetch: everything}
		}, "0s starting, 300ms loading, 400ms starting, 3.4s first"},
		"a founder meets an older cluster":  {Saved{}, meets(older), "0s first, 9s loading, 14s loaded"},
		"a founder meets a younger cluster": {Saved{}, meets(Founding{Time: 3}), "0s first"},
		"a member meets an older cluster": {Saved{}, func(now, asked time.Duration, _ byte) Sight {
			its := younger
			if now >= 9*s {
				its = older
			}
			return Sight{Members: of(Unmarked, Saved{Loaded, its}), Fetch: Fetch{Complete: asked >= s}}
		}, "0s loading, 1s loaded, 9s loading+all, 10s loaded"},
	} {
		if got := story(tt.saved, tt.world); got != tt.want {
			t.Errorf("%s:\n got %s\nwant %s", name, got, tt.want)
		}
	}
}

func TestOnlyAnOperatorEndsHalfASync(t *testing.T) {
	m, source := New(0, self, Saved{}), &Sight{Members: of(Unmarked, Saved{Loaded, older})}
	if d := m.Step(0, source); d.Saved != (Saved{Syncing, older}) {
		t.Fatalf("before the first fact it saves %+v", d.Saved)
	}
	m.Step(1, new(Sight))
	later := member.Time(time.Hour)
	d := m.Step(later, new(Sight))
	if !errors.Is(d.Err, ErrLost) || !strings.Contains(d.Err.Error(), "hearsay bootstrap") || m.Deadline(later) != member.Never {
		t.Fatalf("without its source: %v, and the next step at %v", d.Err, m.Deadline(later))
	}
	m.Bootstrap(new(Sight))
	if d = m.Step(later, new(Sight)); d.Err != nil || d.Saved.State != Loaded {
		t.Fatalf("after the decision: %+v", d)
	}
	if d = m.Step(later, source); !errors.Is(d.Err, ErrLoading) {
		t.Errorf("when the source returns: %+v", d)
	}
}

func TestAMemberSaysWhetherItBringsTheDataOfAnotherCluster(t *testing.T) {
	for name, tt := range map[string]struct {
		saved          Saved
		hasFacts, want bool
	}{
		"a new node":                {Saved{}, true, false},
		"a member that restarts":    {Saved{Loaded, older}, true, false},
		"a founder without facts":   {Saved{Loaded, younger}, false, false},
		"a founder with facts":      {Saved{Loaded, younger}, true, true},
		"an upgrade of release 0.5": {Presumed(true), true, true},
	} {
		m, sight := New(0, self, tt.saved), &Sight{Members: of(Unmarked, Saved{Loaded, older}), Fetch: everything, HasFacts: tt.hasFacts}
		m.Step(0, sight)
		if saved, brings := ParsePublished(m.Step(1, sight).Publish); saved != (Saved{Loaded, older}) || brings != tt.want {
			t.Errorf("%s publishes %+v and %v", name, saved, brings)
		}
	}
}

func TestASavedStateIsReadBack(t *testing.T) {
	want := Saved{Loaded, Founding{Time: -5, Node: 1 << 63, Gaps: 2}}
	b := want.Append(nil)
	if got, ok := ParseSaved(append(b, "later"...)); !ok || got != want {
		t.Errorf("got %+v", got)
	}
	for n := range b {
		if _, ok := ParseSaved(b[:n]); ok {
			t.Errorf("%d bytes are enough", n)
		}
	}
}

func TestARestartBeforeTheMarkOfAMemberIsHereLeavesAPartOnlyWithFacts(t *testing.T) {
	saved := New(0, self, Saved{}).Step(0, &Sight{Members: []Member{{ID: member.NodeID{'a'}, Unread: true}}}).Saved
	saved, _ = ParseSaved(saved.Append(nil))
	for hasFacts, want := range map[bool]string{false: "0s starting, 300ms loading, 400ms first", true: "0s lost, 5s lost+facts, 30s lost+all"} {
		got := story(saved, func(_, _ time.Duration, _ byte) Sight {
			return Sight{Members: with(MarkStarting), Fetch: everything, HasFacts: hasFacts}
		})
		if got != want {
			t.Errorf("with facts %v:\n got %s\nwant %s", hasFacts, got, want)
		}
	}
}
