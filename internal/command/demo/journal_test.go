package demo

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay"
	"github.com/hearsay-gossip/hearsay/member"
)

// still is a source whose answers never change.
type still struct {
	members []hearsay.Member
	meta    map[string][]byte // of each member
}

func (s still) Members() []hearsay.Member              { return s.members }
func (s still) MetaOf(member.NodeID) map[string][]byte { return s.meta }

var (
	idX = member.NodeID{1}
	idY = member.NodeID{2}
	t0  = time.Unix(1000, 0)
)

func about(kind hearsay.EventKind, id member.NodeID, state member.State, after time.Duration) hearsay.Event {
	return hearsay.Event{Kind: kind, Time: t0.Add(after), Member: hearsay.Member{ID: id, State: state}}
}

func reached(g *goal) bool {
	select {
	case <-g.met:
		return true
	default:
		return false
	}
}

func TestAGoalIsMetWhenItHoldsEverywhereAtOnce(t *testing.T) {
	j := newJournal(2)
	g := j.expect([]int{0, 1}, seesDead([]member.NodeID{idX}))
	j.note(0, nil, about(hearsay.Died, idX, member.Dead, time.Second))
	j.note(0, nil, about(hearsay.Recovered, idX, member.Alive, 2*time.Second))
	j.note(1, nil, about(hearsay.Died, idX, member.Dead, 3*time.Second))
	if reached(g) {
		t.Fatal("the goal is met, although node 0 sees the member alive again")
	}
	j.note(0, nil, about(hearsay.Died, idX, member.Dead, 4*time.Second))
	since, missing, err := g.wait(t.Context())
	if err != nil || len(missing) != 0 {
		t.Fatalf("wait = %v, %v", missing, err)
	}
	if !since[0].Equal(t0.Add(4*time.Second)) || !since[1].Equal(t0.Add(3*time.Second)) {
		t.Errorf("since %v, want 4 s and 3 s after %v", since, t0)
	}
	j.note(0, nil, about(hearsay.Recovered, idX, member.Alive, 5*time.Second)) // must not close g twice
	if since[0].IsZero() || len(j.goals) != 0 {
		t.Error("a goal that was met is still tracked")
	}
}

func TestAGoalThatHoldsAlreadyIsMet(t *testing.T) {
	j := newJournal(1)
	j.begin(0, still{members: []hearsay.Member{{ID: idX, State: member.Alive}}})
	c := &cluster{}
	if g := j.expect([]int{0}, c.seesAlive(nil)); !reached(g) {
		t.Error("a goal about no members is not met")
	}
	if g := j.expect([]int{0}, seesDead([]member.NodeID{idX})); reached(g) {
		t.Error("a living node is seen dead")
	}
	if g := j.expect([]int{0}, seesDead([]member.NodeID{idY})); reached(g) {
		t.Error("an unknown node is seen dead")
	}
}

func TestAViewFollowsEvents(t *testing.T) {
	j := newJournal(1)
	set := hearsay.Event{Kind: hearsay.MetaSet, Time: t0, Member: hearsay.Member{ID: idX}, Key: "k", Value: []byte("v"), Hops: 3}
	j.note(0, nil, about(hearsay.Joined, idX, member.Alive, 0))
	j.note(0, nil, set)
	v := &j.views[0]
	if a := v.meta[entry{idX, "k"}]; a != "v" {
		t.Errorf("the entry arrived as %+v", a)
	}
	j.note(0, nil, about(hearsay.HealthChanged, idY, member.Alive, 0))
	set.Kind = hearsay.MetaDeleted
	j.note(0, nil, set)
	j.note(0, nil, about(hearsay.Forgotten, idX, member.Dead, 0))
	if _, known := v.states[idX]; known || len(v.meta) != 0 || len(v.states) != 1 {
		t.Errorf("view is %+v, want idY alone", v)
	}
}

func TestAResyncReadsAllAgain(t *testing.T) {
	j := newJournal(1)
	from := still{
		members: []hearsay.Member{{ID: idX, State: member.Dead}},
		meta:    map[string][]byte{"k": []byte("v"), "new": []byte("w")},
	}
	j.note(0, from, about(hearsay.Joined, idY, member.Alive, 0))
	j.note(0, from, hearsay.Event{
		Kind: hearsay.MetaSet, Time: t0, Member: hearsay.Member{ID: idX}, Key: "k", Value: []byte("v"), Hops: 2,
	})
	later := t0.Add(time.Minute)
	j.note(0, from, hearsay.Event{Kind: hearsay.Resync, Time: later, Count: 7})
	v := &j.views[0]
	if len(v.states) != 1 || v.states[idX] != member.Dead {
		t.Errorf("states are %v, want idX dead", v.states)
	}
	if a := v.meta[entry{idX, "k"}]; a != "v" {
		t.Errorf("the resync changed a known entry to %+v", a)
	}
	if a := v.meta[entry{idX, "new"}]; a != "w" {
		t.Errorf("the resync added the missed entry as %+v", a)
	}
}

func TestAJournalKeepsTheLatest(t *testing.T) {
	j := newJournal(1)
	for i := range noticesMax + 10 {
		j.note(0, nil, about(hearsay.Joined, idX, member.Alive, time.Duration(i)))
	}
	all, next := j.since(0)
	if next != noticesMax+10 || len(all) != noticesMax/2+10 {
		t.Errorf("%d notices up to number %d, want %d up to %d", len(all), next, noticesMax/2+10, noticesMax+10)
	}
	late, _ := j.since(next - 1)
	if len(late) != 1 || !late[0].event.Time.Equal(t0.Add(noticesMax+9)) {
		t.Errorf("the last notice is %+v", late)
	}
	if none, _ := j.since(next); len(none) != 0 {
		t.Errorf("%d notices after the last", len(none))
	}
}
