package observer

import (
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/census"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/view"
)

func TestOnlySilentMembersAreHeld(t *testing.T) {
	now := time.Unix(1e9, 0)
	for standing, want := range map[member.Standing]int{member.Silent: 2, member.Ended: 0, member.Replaced: 0} {
		members := []*view.Member{
			{ID: member.NodeID{1}, State: member.Alive, Standing: member.Present, Since: now},
			{ID: member.NodeID{2}, State: member.Dead, Standing: member.Silent, Since: now},
			{ID: member.NodeID{3}, State: member.Dead, Standing: standing, Since: now},
		}
		var g Guard
		if g.Look(now, slices.Values(members)); g.Held() != want || g.Lost() != want {
			t.Errorf("one is silent and one %s: %d are held and %d lost, want %d", standing, g.Held(), g.Lost(), want)
		}
	}
}

func TestASecondFailureDoesNotBringBackADeadMember(t *testing.T) {
	now := time.Unix(1e9, 0)
	var members []*view.Member
	for i := range 8 {
		members = append(members, &view.Member{ID: member.NodeID{byte(i)}, Name: string(rune('a' + i)), State: member.Alive, Standing: member.Present, Since: now})
	}
	var g Guard
	for _, step := range []struct {
		who        int
		state      member.State
		held, lost int
	}{{1, member.Dead, 0, 0}, {2, member.Suspect, 0, 0}, {2, member.Alive, 0, 0}, {2, member.Suspect, 0, 0}, {2, member.Dead, 1, 2}} {
		now = now.Add(time.Second)
		members[step.who].State, members[step.who].Since = step.state, now
		members[step.who].Standing = census.Signs{State: step.state}.Standing()
		if g.Look(now, slices.Values(members)); g.Held() != step.held || g.Lost() != step.lost || g.Holds(members[1].ID) {
			t.Errorf("%+v: %d are held and %d lost", step, g.Held(), g.Lost())
		}
	}
}

// Nodes of release 0.8 publish no drops, so a new node has only the times of the deaths to go by.
func TestANewGuardHoldsOnlyMembersThatDiedTogether(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		present int
		deaths  []time.Duration
		held    int           // the last so many
		began   time.Duration // of their hold
	}{
		"two together":                    {3, []time.Duration{0, 2 * s}, 2, 2 * s},
		"two within a minute":             {3, []time.Duration{0, 50 * s}, 2, 50 * s},
		"two single failures":             {3, []time.Duration{0, 70 * s}, 0, 0},
		"a single failure before a zone":  {5, []time.Duration{0, 70 * s, 71 * s, 72 * s}, 3, 71 * s},
		"a single failure after a zone":   {5, []time.Duration{0, s, 2 * s, 120 * s}, 4, 2 * s},
		"a chain of single failures":      {9, []time.Duration{0, 40 * s, 80 * s, 120 * s}, 0, 0},
		"a chain that ends in three":      {9, []time.Duration{0, 40 * s, 80 * s, 81 * s}, 3, 81 * s},
		"two pairs that are each too few": {9, []time.Duration{0, 0, 120 * s, 120 * s}, 0, 0},
	} {
		start := time.Unix(1e9, 0)
		var members []*view.Member
		for i, at := range c.deaths {
			members = append(members, &view.Member{ID: member.NodeID{byte(i)}, State: member.Dead, Standing: member.Silent, Since: start.Add(at)})
		}
		for i := range c.present {
			members = append(members, &view.Member{ID: member.NodeID{byte(i), 1}, State: member.Alive, Standing: member.Present, Since: start})
		}
		for _, after := range []time.Duration{5 * s, 5 * time.Minute} {
			var g Guard
			_, end := g.Look(members[len(c.deaths)-1].Since.Add(after), slices.Values(members))
			for i := range c.deaths {
				if want := i >= len(c.deaths)-c.held; g.Holds(members[i].ID) != want {
					t.Errorf("%s, %v later: member %d is held: %t, want %t", name, after, i, !want, want)
				}
			}
			if want := c.began + GuardLimit; c.held > 0 && end.Sub(start) != want {
				t.Errorf("%s, %v later: the hold ends at %v, want %v", name, after, end.Sub(start), want)
			}
		}
	}
}

// A node that was cut off during the crashes does not know of them, and would hold these members.
func TestCrashedMembersAreDisputed(t *testing.T) {
	now := time.Unix(1e9, 0)
	members := []*view.Member{
		{ID: member.NodeID{1}, State: member.Alive, Standing: member.Present, Since: now},
		{ID: member.NodeID{2}, State: member.Dead, Standing: member.Ended, Since: now},
		{ID: member.NodeID{3}, State: member.Dead, Standing: member.Ended, Since: now},
		{ID: member.NodeID{4}, State: member.Left, Standing: member.Ended, Since: now},
	}
	var g Guard
	g.Look(now, slices.Values(members))
	if want := []member.NodeID{{2}, {3}}; g.Held() != 0 || !slices.Equal(g.disputed, want) {
		t.Errorf("%d are held, and %v are disputed, want %v", g.Held(), g.disputed, want)
	}
	if g.Look(now.Add(GuardLimit+atOnce), slices.Values(members)); len(g.disputed) > 0 {
		t.Errorf("%v are disputed when nobody can hold them any more", g.disputed)
	}
}

// guarded is a guard with its members, which all begin alive.
type guarded struct {
	Guard
	t       *testing.T
	members []*view.Member
	now     time.Time
}

func newGuarded(t *testing.T, size int) *guarded {
	g := &guarded{t: t, now: time.Unix(1e9, 0)}
	for i := range size {
		g.members = append(g.members, &view.Member{ID: member.NodeID{byte(i)}})
		g.set(member.Alive, i)
	}
	return g
}

// set gives some members a state from now on.
func (g *guarded) set(state member.State, who ...int) {
	for _, i := range who {
		m := g.members[i]
		m.State, m.Since, m.Standing, m.Unreachable = state, g.now, census.Signs{State: state}.Standing(), false
	}
}

func (g *guarded) wait(d time.Duration) { g.now = g.now.Add(d) }

// verdict is the result of a look.
type verdict struct {
	changed    bool
	held, lost int
	left       time.Duration // until the suspicion ends
}

func (g *guarded) expect(want verdict) {
	g.t.Helper()
	changed, end := g.Look(g.now, slices.Values(g.members))
	got := verdict{changed: changed, held: g.Held(), lost: g.Lost()}
	if !end.IsZero() {
		got.left = end.Sub(g.now)
	}
	if got != want {
		g.t.Fatalf("got %+v, want %+v", got, want)
	}
}

func TestANegativeShareHoldsNobody(t *testing.T) {
	g := newGuarded(t, 4)
	g.Share = -1
	g.set(member.Dead, 1, 2, 3)
	g.expect(verdict{})
}

func TestAMemberThatWasLeftOutOfDiscoveryIsNotHeld(t *testing.T) {
	for name, leaveOut := range map[string]func(*view.Member){
		"flapping":  func(m *view.Member) { m.Flapping = true },
		"abandoned": func(m *view.Member) { m.Abandoned = true },
		"replaced":  func(m *view.Member) { m.State, m.Standing = member.Dead, member.Replaced },
	} {
		t.Run(name, func(t *testing.T) {
			g := newGuarded(t, 4)
			leaveOut(g.members[0])
			g.expect(verdict{})
			g.set(member.Dead, 0, 1)
			g.expect(verdict{changed: true, held: 1, lost: 2, left: GuardLimit})
		})
	}
}

func TestEachChangeOfTheVerdictIsReported(t *testing.T) {
	g := newGuarded(t, 6)
	g.set(member.Suspect, 0, 1, 2)
	g.members[0].Unreachable = true
	g.expect(verdict{changed: true, lost: 1, left: GuardLimit})
	g.expect(verdict{lost: 1, left: GuardLimit})

	g.members[1].Unreachable, g.members[1].Abandoned = true, true
	g.expect(verdict{changed: true, lost: 2, left: GuardLimit})
	g.set(member.Dead, 1) // it becomes a last resort
	g.expect(verdict{changed: true, lost: 2, left: GuardLimit})
	g.set(member.Dead, 0)
	g.expect(verdict{changed: true, held: 1, lost: 2, left: GuardLimit})
	g.members[0].Abandoned = true
	g.expect(verdict{changed: true, lost: 2, left: GuardLimit})

	g.set(member.Alive, 0, 1, 2)
	g.expect(verdict{changed: true})
}

func TestAHoldEndsWhenFewMembersHaveBeenMissingForAWhile(t *testing.T) {
	g := newGuarded(t, 8)
	g.set(member.Dead, 0, 1)
	g.expect(verdict{changed: true, held: 2, lost: 2, left: GuardLimit})
	g.set(member.Alive, 1)
	g.expect(verdict{changed: true, held: 1, lost: 1, left: calm})
	g.set(member.Dead, 1)
	g.expect(verdict{changed: true, held: 2, lost: 2, left: GuardLimit})

	g.wait(time.Minute)
	g.set(member.Alive, 1)
	g.expect(verdict{changed: true, held: 1, lost: 1, left: calm})
	g.wait(calm)
	g.expect(verdict{changed: true})
}

func TestALateReturnDoesNotExtendAHold(t *testing.T) {
	g := newGuarded(t, 8)
	g.set(member.Dead, 0, 1)
	g.expect(verdict{changed: true, held: 2, lost: 2, left: GuardLimit})
	g.wait(GuardLimit - time.Second)
	g.set(member.Alive, 1)
	g.expect(verdict{changed: true, held: 1, lost: 1, left: time.Second})
}

func TestMembersThatCannotBeHeldDoNotShortenALaterHold(t *testing.T) {
	for name, earlier := range map[string]func(*guarded){
		"dead for longer than the limit": func(g *guarded) {
			g.set(member.Dead, 0, 1)
			g.wait(GuardLimit)
		},
		"dropped": func(g *guarded) {
			g.members[0].Abandoned, g.members[1].Abandoned = true, true
			g.set(member.Dead, 0, 1)
		},
		"dead since before the end of a suspicion": func(g *guarded) {
			g.set(member.Dead, 2, 3)
			g.expect(verdict{changed: true, held: 2, lost: 2, left: GuardLimit})
			g.set(member.Alive, 2, 3)
			g.expect(verdict{changed: true})
			g.set(member.Dead, 0, 1)
		},
		"only suspected": func(g *guarded) { g.set(member.Suspect, 0, 1) },
	} {
		t.Run(name, func(t *testing.T) {
			g := newGuarded(t, 6)
			earlier(g)
			g.wait(2 * atOnce)
			g.set(member.Dead, 2, 3)
			g.expect(verdict{changed: true, held: 2, lost: 2, left: GuardLimit})
		})
	}
}

func TestAMemberIsMissingHoweverLongItHasBeenSuspected(t *testing.T) {
	g := newGuarded(t, 8)
	g.set(member.Suspect, 0)
	g.wait(2 * atOnce)
	g.set(member.Dead, 1)
	g.expect(verdict{changed: true, held: 1, lost: 1, left: GuardLimit})
}

func TestTheShareIsOfTheMembersThatTheLastSuspicionHasLeft(t *testing.T) {
	g := newGuarded(t, 10)
	g.set(member.Dead, 0, 1, 2)
	g.expect(verdict{changed: true, held: 3, lost: 3, left: GuardLimit})
	g.set(member.Alive, 2)
	g.expect(verdict{changed: true, held: 2, lost: 2, left: calm})
	g.wait(calm)
	g.expect(verdict{changed: true})
	g.wait(time.Second)
	g.set(member.Dead, 2, 3)
	g.expect(verdict{changed: true, held: 2, lost: 2, left: GuardLimit})
}

func TestTheSameSuspectsCauseOneSuspicion(t *testing.T) {
	g := newGuarded(t, 4)
	g.Limit = time.Second
	g.set(member.Suspect, 0, 1)
	g.members[0].Unreachable, g.members[1].Unreachable = true, true
	g.expect(verdict{changed: true, lost: 2, left: time.Second})
	g.wait(time.Second)
	g.expect(verdict{changed: true})
	g.expect(verdict{})
}

func TestDroppedMembersAreDisputedOnlyWhileManyAreDead(t *testing.T) {
	g := newGuarded(t, 12)
	g.members[0].Abandoned, g.members[1].Abandoned = true, true
	g.set(member.Dead, 0, 1)
	if g.expect(verdict{}); len(g.disputed) > 0 {
		t.Errorf("two of twelve members are dead, and %v are disputed", g.disputed)
	}
	g.set(member.Left, 8, 9, 10, 11)
	for range 2 {
		if g.expect(verdict{}); len(g.disputed) != 2 {
			t.Errorf("two of eight members are dead, and %v are disputed", g.disputed)
		}
	}
}
