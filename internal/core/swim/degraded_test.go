package swim

import (
	"slices"
	"testing"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// complaint is a request by one member that this node probe another one, which counts as a
// complaint about that member.
func (r *rig) complaint(by, subject int) {
	r.OnPingReq(r.now, newPerson(by).peer(), &wire.PingReq{
		Seq: 1, Target: newPerson(subject).id, Addr: newPerson(subject).addr, Budget: LAN().ProbePeriod,
	})
	r.relays.running = r.relays.running[:0]
}

func (r *rig) isDegraded(n int) bool {
	v, _ := r.Lookup(newPerson(n).id)
	return v.Degraded
}

// endWindow passes to the next review of complaints.
func (r *rig) endWindow() {
	r.now = r.degraded.review
	r.evidence.onHeard(r.now)
	r.clear()
	r.degraded.tick(r.now)
}

func TestManyComplaintsMakeAMemberDegraded(t *testing.T) {
	r := newRig(t, 20)
	for by := 2; by < 2+complaintsMin; by++ {
		r.complaint(by, 1)
	}
	r.complaint(3, 2)
	r.endWindow()
	r.wantEvents(effect.MemberDegraded)
	if !r.isDegraded(1) || r.isDegraded(2) || len(r.out.Rumors) != 1 {
		t.Errorf("1 degraded %v, 2 degraded %v, %d rumors", r.isDegraded(1), r.isDegraded(2), len(r.out.Rumors))
	}
	r.wantClaim(1, claim(member.Alive, 1, 0))
	for range markWindows - 1 {
		r.endWindow()
		r.wantEvents()
	}
	r.endWindow()
	r.wantEvents(effect.MemberMended)
	if r.endWindow(); len(r.degraded.watched) != 0 || r.isDegraded(1) {
		t.Errorf("%d members are still watched", len(r.degraded.watched))
	}
}

func TestOneMemberMakesNobodyDegraded(t *testing.T) {
	r := newRig(t, 20)
	for range 10 * complaintsMin {
		r.complaint(2, 1)
	}
	if r.endWindow(); r.isDegraded(1) {
		t.Error("complaints from a single member marked a member as degraded")
	}
}

// If a witness gets complaints about only two members, the others count as healthy.
func TestTwoBadMembersDoNotExcuseEachOther(t *testing.T) {
	r := newRig(t, 20)
	for by := 3; by < 3+complaintsMin; by++ {
		r.complaint(by, 1)
		r.complaint(by, 2)
	}
	r.endWindow()
	r.wantEvents(effect.MemberDegraded, effect.MemberDegraded)
}

// If every link is bad, all members complain about each other, and none is degraded.
func TestNobodyIsDegradedAmongEquals(t *testing.T) {
	r := newRig(t, 20)
	for subject := 1; subject <= LAN().Witnesses; subject++ {
		for i := range complaintsMin {
			r.complaint(10+i, subject)
		}
	}
	r.endWindow()
	for subject := 1; subject <= LAN().Witnesses; subject++ {
		if r.isDegraded(subject) {
			t.Errorf("%d is degraded", subject)
		}
	}
}

// If every link was bad a moment ago, a few complaints about one member are chance.
func TestEarlierAveragesOfComplaintsCount(t *testing.T) {
	r := newRig(t, 20)
	complain := func(subject, times int) {
		for i := range times {
			r.complaint(10+i, subject)
		}
	}
	for subject := 1; subject <= LAN().Witnesses; subject++ {
		complain(subject, complaintsMin-1)
	}
	r.endWindow()
	complain(2, 1)
	r.endWindow()
	complain(1, complaintsMin)
	if r.endWindow(); r.isDegraded(1) {
		t.Error("a few complaints just after a period of many marked a member as degraded")
	}
	r.endWindow()
	r.endWindow() // two windows without complaints
	complain(1, complaintsMin)
	if r.endWindow(); !r.isDegraded(1) {
		t.Error("the only member with complaints was not marked as degraded")
	}
}

func TestAMarkIsPassedOnOnce(t *testing.T) {
	r := newRig(t, 5)
	mark := func(by, subject int) { r.accuse(by, subject, by, claim(member.Alive, 1, 0)) }
	mark(2, 1)
	mark(3, 1)
	r.wantEvents(effect.MemberDegraded)
	if len(r.out.Rumors) != 1 || !r.isDegraded(1) {
		t.Errorf("%d rumors, degraded %v", len(r.out.Rumors), r.isDegraded(1))
	}
	r.kill(4, 5)
	if mark(4, 2); r.isDegraded(2) {
		t.Error("a report from a dead member marked a member as degraded")
	}
}

// A node that others cannot reach would complain about every member.
func TestADegradedNodeAccusesNobody(t *testing.T) {
	r := newRig(t, 5)
	r.accuse(2, 0, 2, claim(member.Alive, 1, 0))
	r.wantEvents(effect.MemberDegraded)
	if n := r.doubted(); r.entry(n).suspicion.open() {
		t.Errorf("the degraded node suspects member %d", n)
	}
}

// Half of the witnesses fail to reach a degraded member each time. It is not suspected
// as long as two of them reach it.
func TestADegradedMemberIsNotSuspectWhileSomeReachIt(t *testing.T) {
	for denials, want := range []member.State{member.Suspect, member.Suspect, member.Alive} {
		r := newRig(t, 12)
		n := r.doubted()
		r.accuse(n%12+1, n, n%12+1, claim(member.Alive, 1, 0))
		people := others(n, 12)
		for _, by := range people[:denials] {
			r.OnAck(r.now, newPerson(by).peer(), &wire.Ack{Seq: r.entry(n).suspicion.seq, Relayed: true})
		}
		for _, by := range slices.Backward(people[7:]) {
			r.OnNack(r.now, newPerson(by).peer(), &wire.Nack{Seq: r.entry(n).suspicion.seq})
		}
		r.listenFor(r.judge.witnessWait())
		r.wantClaim(n, claim(want, 1, 0))
		if open := r.entry(n).suspicion.open(); open != (want == member.Suspect) {
			t.Errorf("%d denials: suspicion open %v", denials, open)
		}
	}
}
