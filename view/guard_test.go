package view

import (
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/core/census"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestOnlySilentMembersAreHeld(t *testing.T) {
	now := time.Unix(1e9, 0)
	for standing, want := range map[member.Standing]int{member.Silent: 2, member.Ended: 0, member.Replaced: 0} {
		members := []*Member{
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
	var members []*Member
	for i := range 8 {
		members = append(members, &Member{ID: member.NodeID{byte(i)}, Name: string(rune('a' + i)), State: member.Alive, Standing: member.Present, Since: now})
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

// A node that was cut off during the crashes does not know of them, and would hold these members.
func TestCrashedMembersAreDisputed(t *testing.T) {
	now := time.Unix(1e9, 0)
	members := []*Member{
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
