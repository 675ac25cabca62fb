package swim

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// told lists the events that applications got since the last clear.
func (r *rig) told() (kinds []effect.Kind) {
	for i := range r.out.Events {
		if e := &r.out.Events[i]; !e.Damped {
			kinds = append(kinds, e.Kind)
		}
	}
	return kinds
}

func (r *rig) wantTold(want ...effect.Kind) {
	r.Helper()
	got := r.told()
	if len(got) != len(want) {
		r.Fatalf("told %v, want %v", got, want)
	}
	for i := range want {
		if got[i] != want[i] {
			r.Fatalf("told %v, want %v", got, want)
		}
	}
	r.clear()
}

// Person 1 dies every half a minute, and is back at once.
func TestTheReturnOfAFlappingMemberIsToldWhenItStays(t *testing.T) {
	r := newRig(t, 4)
	flap := func(incarnation member.Incarnation) {
		r.now = r.now.Add(30 * time.Second)
		r.accuse(2, 1, 2, claim(member.Suspect, 1, incarnation-1))
		r.expire(1)
		r.hear(newPerson(1).record(member.Alive, 1, incarnation))
	}
	flap(1)
	r.wantTold(effect.MemberSuspected, effect.MemberDied, effect.MemberRefuted)
	flap(2)
	r.wantTold(effect.MemberSuspected, effect.MemberDied)
	flap(3)
	flap(4)
	r.wantTold()
	if v, _ := r.Lookup(newPerson(1).id); !v.Flapping || v.Claim.State != member.Alive {
		t.Errorf("shown as %+v", v)
	}
	wait := 4 * LAN().FlapHold // two more deaths than were reported
	r.flaps.tick(r.now.Add(wait - 1))
	r.wantTold()
	r.flaps.tick(r.now.Add(wait))
	r.wantTold(effect.MemberSettled)
	if v, _ := r.Lookup(newPerson(1).id); v.Flapping {
		t.Error("still shown as flapping")
	}
	checkInvariants(t, r.Machine)
}

func TestARestartEndsTheWaitOfAFlappingMember(t *testing.T) {
	r := newRig(t, 4)
	for incarnation := range member.Incarnation(2) {
		r.accuse(2, 1, 2, claim(member.Suspect, 1, incarnation))
		r.expire(1)
		r.hear(newPerson(1).record(member.Alive, 1, incarnation+1))
	}
	r.clear()
	r.hear(newPerson(1).record(member.Alive, 2, 0))
	r.wantTold(effect.MemberSettled, effect.MemberUpdated)
	if len(r.flaps.returned) != 0 {
		t.Error("the member's return is still waiting to be reported")
	}
}

func TestLossesFarApartAreNoFlapping(t *testing.T) {
	r := newRig(t, 4)
	for incarnation := range member.Incarnation(4) {
		r.now = r.now.Add(LAN().FlapWindow + 1)
		r.accuse(2, 1, 2, claim(member.Suspect, 1, incarnation))
		r.expire(1)
		r.hear(newPerson(1).record(member.Alive, 1, incarnation+1))
		r.wantTold(effect.MemberSuspected, effect.MemberDied, effect.MemberRefuted)
	}
}
