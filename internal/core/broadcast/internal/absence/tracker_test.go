package absence

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

func newTracker() Tracker { return New(time.Minute, rand.New(rand.NewPCG(1, 2))) }

// hold returns all meetings, in the order in which they become due.
func hold(tr *Tracker) (held []Meeting) {
	for tr.Due() != member.Never {
		m, _ := tr.Next(tr.Due())
		held = append(held, m)
	}
	return held
}

func TestAMemberThatReturnsIsMetTwiceAndAgainAfterItsFirstAnswer(t *testing.T) {
	tr, id := newTracker(), member.NodeID{1}
	if tr.Returned(1, id, 3) {
		t.Fatal("a member returned that was never lost")
	}
	tr.Lost(2, id)
	tr.Returned(3, id, 3)
	if held := hold(&tr); len(held) != 2 || held[0].ID != id || held[0].Since != tr.CutSince(2) || !tr.AwaitsAnswer(id) {
		t.Fatalf("meetings %+v", held)
	}
	tr.Answered(member.Time(time.Minute), id)
	if held := hold(&tr); len(held) != 2 || tr.AwaitsAnswer(id) {
		t.Fatalf("after the answer: meetings %+v", held)
	}
}

func TestPendingMeetingsAreBounded(t *testing.T) {
	tr := newTracker()
	for i := range byte(100) {
		tr.Meet(1, member.NodeID{i}, Ever)
	}
	if held := len(hold(&tr)); held != 2*meetingsMax {
		t.Fatalf("%d digests", held)
	}
}

func TestAfterALongPauseAnyPeerMayLackBroadcastsForAWhile(t *testing.T) {
	tr, now := newTracker(), member.Time(time.Hour)
	if _, away := tr.Woke(now, time.Second); away {
		t.Fatal("a second counts as an absence")
	}
	since, _ := tr.Woke(now, time.Minute)
	if got := tr.AbsentSince(now, member.NodeID{1}); got != since {
		t.Fatalf("absent since %v, want %v", got, since)
	}
	if tr.AbsentSince(now.Add(absenceMatters), member.NodeID{1}) != member.Never {
		t.Fatal("the absence does not end")
	}
}
