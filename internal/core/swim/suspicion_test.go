package swim

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// doubted lets the probe of a member fail, and returns it with a quiet suspicion.
func (r *rig) doubted() int {
	r.Helper()
	n := r.startProbe()
	for r.prober.probe.waiting() {
		r.now = r.prober.probe.next
		r.clear()
		r.prober.tick(r.now)
	}
	return n
}

// listenFor lets time pass, in which the machine goes on hearing from members.
func (r *rig) listenFor(d time.Duration) {
	for end := r.now.Add(d); r.now < end; {
		r.now = min(end, r.now.Add(100*time.Millisecond))
		r.evidence.onHeard(r.now)
		r.judge.tick(r.now)
	}
}

// others returns the people from 1 to count but n.
func others(n, count int) []int {
	return slices.DeleteFunc(numbers(1, count), func(i int) bool { return i == n })
}

func TestASuspicionIsQuietUntilWitnessesAgree(t *testing.T) {
	r := newRig(t, 12)
	n := r.doubted()
	r.wantClaim(n, claim(member.Alive, 1, 0))
	if len(r.out.Rumors) != 0 || !r.entry(n).suspicion.open() {
		t.Fatalf("%d rumors, suspicion %+v", len(r.out.Rumors), r.entry(n).suspicion)
	}
	asked := 0
	for _, line := range r.said() {
		if strings.Contains(line, fmt.Sprintf("ping-req %d 1s", n)) {
			asked++
		}
	}
	if asked < LAN().Witnesses-1 { // this node may be one
		t.Errorf("%d witnesses asked: %v", asked, r.said())
	}
	seq := r.entry(n).suspicion.seq
	for _, by := range others(n, 12)[:4] { // five with this node
		r.wantClaim(n, claim(member.Alive, 1, 0))
		r.OnNack(r.now, newPerson(by).peer(), &wire.Nack{Seq: seq})
	}
	r.wantClaim(n, claim(member.Suspect, 1, 0))
	if len(r.out.Rumors) != 5 {
		t.Errorf("%d rumors of five accusers", len(r.out.Rumors))
	}
	checkInvariants(t, r.Machine)
}

func TestADenialEndsAQuietSuspicion(t *testing.T) {
	r := newRig(t, 12)
	n := r.doubted()
	helper := newPerson(n%12 + 1)
	r.OnAck(r.now, helper.peer(), &wire.Ack{Seq: r.entry(n).suspicion.seq, Relayed: true})
	r.listenFor(r.judge.witnessWait() - 1)
	if !r.entry(n).suspicion.open() {
		t.Fatal("the suspicion ended before the other witnesses had time to answer")
	}
	r.listenFor(1)
	if s := r.entry(n).suspicion; s.open() || s.denials > 0 || len(r.out.Rumors) != 0 {
		t.Errorf("suspicion %+v, %d rumors", s, len(r.out.Rumors))
	}
	checkInvariants(t, r.Machine)

	n = r.doubted()
	r.OnAck(r.now, newPerson(n).peer(), &wire.Ack{Seq: r.entry(n).suspicion.seq})
	if r.entry(n).suspicion.open() {
		t.Error("the member is still suspected after it answered")
	}
}

// Neither the suspect nor the witnesses answer. They may all be on the far side of a
// partition.
func TestAMemberThatNobodyConfirmsIsUnreachable(t *testing.T) {
	for _, people := range []int{1, 2, 12} {
		r := newRig(t, people)
		n := r.doubted()
		r.listenFor(LAN().Suspicion - 1)
		r.wantClaim(n, claim(member.Alive, 1, 0))
		r.clear()
		r.listenFor(1)
		r.wantClaim(n, claim(member.Suspect, 1, 0))
		r.wantEvents(effect.MemberSuspected, effect.MemberUnreachable)
		if v, _ := r.Lookup(newPerson(n).id); !v.Unreachable {
			t.Errorf("%d people: not shown as unreachable", people)
		}
		r.clear()
		r.listenFor(LAN().SuspicionMax - LAN().Suspicion - 1)
		r.wantEvents()
		r.listenFor(1)
		r.wantClaim(n, claim(member.Dead, 1, 0))
		checkInvariants(t, r.Machine)
	}
}

// Five out of eight witnesses must agree, and always at least two.
func TestHowManyMustAgree(t *testing.T) {
	for people, want := range map[int]int{1: 2, 2: 2, 3: 2, 4: 3, 5: 4, 7: 5, 8: 5, 100: 5} {
		r := newRig(t, people)
		if got := r.witnesses.needed(r.entry(1)); got != want {
			t.Errorf("%d people: %d accusers, want %d", people, got, want)
		}
	}
	r := newRig(t, 8)
	for n := 2; n <= 6; n++ { // suspects do not count as witnesses
		r.suspectBy(n, 7)
	}
	if got := r.witnesses.needed(r.entry(1)); got != 2 {
		t.Errorf("%d accusers are needed among three healthy members, want 2", got)
	}
}

func TestWitnessesAreTheSameForEverybody(t *testing.T) {
	chosen := func(self int) (ids []int) {
		r := newRig(t, 40, func(c *Config) {
			p := newPerson(self)
			c.ID, c.PublicKey, c.Keys, c.Name = p.id, p.keys.public, p.keys, p.name
		})
		if self != 0 {
			r.hear(newPerson(0).record(member.Alive, 1, 0))
		}
		for _, c := range r.Witnesses(nil, newPerson(1).id) {
			ids = append(ids, number(c.ID))
		}
		return ids
	}
	want := chosen(0)
	if len(want) != LAN().Witnesses || slices.Contains(want, 1) {
		t.Fatalf("witnesses of 1: %v", want)
	}
	for _, self := range []int{2, 17, 40} {
		if got := chosen(self); !slices.Equal(got, want) {
			t.Errorf("node %d: %v, want %v", self, got, want)
		}
	}
}

func TestWitnessesAreOfTwoZones(t *testing.T) {
	r := newRig(t, 40, func(c *Config) {
		c.Zone = func(id member.NodeID) string {
			if number(id) == 33 {
				return "b"
			}
			return "a"
		}
	})
	r.Rezoned()
	for n := 1; n <= 32; n++ {
		found := slices.ContainsFunc(r.Witnesses(nil, newPerson(n).id), func(c effect.Contact) bool { return c.ID == newPerson(33).id })
		if !found {
			t.Errorf("all witnesses of %d are in its own zone", n)
		}
	}
}

// A member is declared dead when the suspicion has lasted long enough, there are enough accusers,
// and the member has had time to deny it.
func TestTheVerdictNeedsTimeAndAgreement(t *testing.T) {
	r := newRig(t, 4)
	r.suspectBy(1, 2)
	r.suspectBy(1, 3)
	r.listenFor(LAN().Suspicion + time.Second)
	r.wantClaim(1, claim(member.Suspect, 1, 0)) // three are needed
	r.clear()
	r.suspectBy(1, 4)
	r.wantClaim(1, claim(member.Dead, 1, 0))
	if len(r.out.Rumors) != 2 || r.out.Rumors[1].Key.Kind != effect.Membership {
		t.Errorf("rumors %+v", r.out.Rumors)
	}
	if e := r.out.Events[1]; e.Kind != effect.MemberDied || e.By != newPerson(2).id || r.entry(1).since != r.now {
		t.Errorf("%s since %v", e.Describe(), r.entry(1).since)
	}
	checkInvariants(t, r.Machine)

	r = newRig(t, 4)
	n := r.doubted()
	r.listenFor(LAN().Suspicion - time.Second)
	for _, by := range others(n, 4) {
		r.suspectBy(n, by)
	}
	r.listenFor(LAN().Suspicion/2 - 1)
	r.wantClaim(n, claim(member.Suspect, 1, 0))
	r.listenFor(1)
	r.wantClaim(n, claim(member.Dead, 1, 0))
}

// Accusations by members that are gone or suspect do not count.
func TestAccusersMustBeWell(t *testing.T) {
	r := newRig(t, 4)
	for _, by := range []int{2, 3, 4} {
		r.suspectBy(1, by)
	}
	r.suspectBy(2, 3)
	r.suspectBy(3, 4)
	r.listenFor(LAN().Suspicion)
	r.wantClaim(1, claim(member.Suspect, 1, 0))
}

// SWIM section 4.2: a record with a higher incarnation ends the suspicion, a copy of the
// suspected record does not.
func TestOnlyAHigherIncarnationRefutes(t *testing.T) {
	r := newRig(t, 4)
	r.suspectBy(1, 2)
	r.hear(newPerson(1).record(member.Alive, 1, 0))
	r.wantClaim(1, claim(member.Suspect, 1, 0))
	r.clear()
	r.hear(newPerson(1).record(member.Alive, 1, 1))
	r.wantClaim(1, claim(member.Alive, 1, 1))
	r.wantEvents(effect.MemberRefuted)
	r.suspectBy(1, 2) // accuses the incarnation that was refuted
	r.wantClaim(1, claim(member.Alive, 1, 1))
	r.now = r.now.Add(time.Hour)
	r.judge.tick(r.now)
	r.wantClaim(1, claim(member.Alive, 1, 1))
	checkInvariants(t, r.Machine)
}

// A dead member returns with a newer record, which only it can sign.
func TestTheDeadReturnByAHigherIncarnation(t *testing.T) {
	for _, tt := range []struct {
		rec  *wire.Record
		want member.Claim
		kind effect.Kind
	}{
		{newPerson(1).record(member.Alive, 1, 0), claim(member.Dead, 1, 0), 0},
		{newPerson(1).record(member.Alive, 1, 1), claim(member.Alive, 1, 1), effect.MemberRefuted},
		{newPerson(1).record(member.Alive, 2, 0), claim(member.Alive, 2, 0), effect.MemberJoined},
		{newPerson(1).record(member.Left, 1, 0), claim(member.Left, 1, 0), effect.MemberLeft},
		{newPerson(1).record(member.Alive, 0, 9), claim(member.Dead, 1, 0), 0},
	} {
		r := newRig(t, 4)
		r.kill(1, 2)
		r.clear()
		r.hear(tt.rec)
		r.wantClaim(1, tt.want)
		if tt.kind == 0 {
			r.wantEvents()
		} else {
			r.wantEvents(tt.kind)
		}
		checkInvariants(t, r.Machine)
	}
}

// After a crash, a node hears of the suspicion before it hears that the member is dead. After a
// partition it may hear only that the member is dead. It then suspects the member at first, and
// tells it so.
func TestASurprisingDeathIsASuspicion(t *testing.T) {
	r := newRig(t, 9)
	r.accuse(2, 1, 3, claim(member.Dead, 1, 0))
	r.wantClaim(1, claim(member.Suspect, 1, 0))
	if by := r.entry(1).accuser(); by != newPerson(2).id {
		t.Errorf("the accuser is %d, want 2, which sent the accusation", number(by))
	}
	r.wantSaid("1 datagram: accuse 1 dead 1.0")

	r.listenFor(LAN().Suspicion/2 - 1)
	r.accuse(2, 1, 3, claim(member.Dead, 1, 0))
	r.wantClaim(1, claim(member.Suspect, 1, 0))
	r.now++
	r.accuse(2, 1, 3, claim(member.Dead, 1, 0))
	r.wantClaim(1, claim(member.Dead, 1, 0))
	if by := r.entry(1).accuser(); by != newPerson(3).id {
		t.Errorf("by %d", number(by))
	}
}

func TestAVerdictKeepsItsAge(t *testing.T) {
	r := newRig(t, 4)
	r.suspectBy(1, 2)
	r.listenFor(LAN().Suspicion / 2)
	r.OnAccuse(r.now, newPerson(3).peer(), &wire.Accuse{
		Subject: newPerson(1).id, Claim: claim(member.Dead, 1, 0), Accuser: newPerson(2).id, Age: time.Minute,
	})
	if got := r.now.Sub(r.entry(1).since); got != time.Minute {
		t.Errorf("dead for %v", got)
	}
}

// A node that is late itself may have the refutation unread in its socket.
func TestALateNodeGivesNoVerdict(t *testing.T) {
	r := newRig(t, 4)
	for _, by := range []int{2, 3, 4} {
		r.suspectBy(1, by)
	}
	r.listenFor(LAN().Suspicion - time.Second)
	due := r.entry(1).suspicion.next
	late := due.Add(LAN().ProbeTimeout)
	r.judge.tick(late)
	r.wantClaim(1, claim(member.Suspect, 1, 0))
	if got := r.entry(1).suspicion.next; got != late.Add(LAN().ProbeTimeout) {
		t.Errorf("the verdict is put off to %v after the time", got.Sub(late))
	}
	r.judge.tick(late.Add(2*LAN().ProbeTimeout - 1)) // late, but not by a timeout
	r.wantClaim(1, claim(member.Dead, 1, 0))
	checkInvariants(t, r.Machine)
}

func TestASuspicionGrowsWithTheClusterOnlyIfAskedTo(t *testing.T) {
	for _, c := range []struct {
		members int
		grows   bool
		want    time.Duration
	}{
		{100, false, 5 * time.Second},
		{5, true, 5 * time.Second},
		{50, true, 8495 * time.Millisecond},
		{100, true, 10 * time.Second},
	} {
		r := newRig(t, c.members-1, func(cfg *Config) { cfg.Timing.SuspicionGrows = c.grows })
		for _, by := range others(1, min(c.members-1, 9)) {
			r.suspectBy(1, by)
		}
		r.listenFor(c.want - c.want/40)
		r.wantClaim(1, claim(member.Suspect, 1, 0))
		r.listenFor(c.want / 40)
		r.wantClaim(1, claim(member.Dead, 1, 0))
	}
}
