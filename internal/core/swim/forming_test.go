package swim

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// crowd makes new members arrive within one probe period.
func (r *rig) crowd(first, count int) {
	r.now = r.now.Add(r.cfg.Timing.ProbePeriod)
	for i := range count {
		r.hear(newPerson(first+i).record(member.Alive, 1, 0))
	}
}

// recover makes members answer probes until this node's health is good.
func (r *rig) recover() {
	for r.Health() > 0 {
		r.startProbe()
		r.answer()
	}
}

func TestNobodyIsAccusedWhileACrowdArrives(t *testing.T) {
	r := newRig(t, 12)
	r.crowd(13, crowdMin)
	if n := r.doubted(); !r.entry(n).suspicion.open() {
		t.Error("a failed probe opened no suspicion although only a few members arrived")
	}
	r = newRig(t, 12)
	r.crowd(13, crowdMin+1)
	arrived := r.now
	if n := r.doubted(); r.entry(n).suspicion.open() {
		t.Error("a failed probe opened a suspicion while many members were arriving")
	}
	r.Agree(r.now)
	if !r.forming.underway(r.now) {
		t.Error("the forming phase ended although this node's probes fail")
	}
	r.recover()
	r.Agree(r.now)
	if n := r.doubted(); !r.entry(n).suspicion.open() {
		t.Error("a failed probe opened no suspicion although the views agree")
	}

	// A node whose health is never good has to end this phase, too.
	r = newRig(t, 12)
	r.crowd(13, crowdMin+1)
	end := arrived.Add(formingBusy * LAN().SuspicionMax)
	for r.now < end {
		if n := r.doubted(); r.entry(n).suspicion.open() && r.now < end {
			t.Fatalf("a suspicion was opened only %v after many members arrived", r.now.Sub(arrived))
		}
	}
	if n := r.doubted(); !r.entry(n).suspicion.open() {
		t.Error("a failed probe opened no suspicion after the time limit of the forming phase")
	}
}

func TestOthersMayCatchUpAfterACrowd(t *testing.T) {
	r := newRig(t, 12)
	r.crowd(13, crowdMin+1)
	if r.Agree(r.now); r.forming.underway(r.now) {
		t.Error("the forming phase continues although all arrived at once and the views agree")
	}
	r.crowd(40, crowdMin+1)
	r.crowd(70, crowdMin+1)
	r.now = r.now.Add(formingRest*LAN().ProbePeriod - 1)
	if r.Agree(r.now); !r.forming.underway(r.now) {
		t.Error("the forming phase ended before the others had time to catch up")
	}
	r.now++
	if r.Agree(r.now); r.forming.underway(r.now) {
		t.Error("the forming phase continues although the views agree and the node is healthy")
	}
}

func TestACrowdEndsWithItsStragglers(t *testing.T) {
	r := newRig(t, 12)
	r.crowd(13, crowdMin+1)
	last := r.forming.last
	r.crowd(40, crowdMin/crowdRest)
	if r.forming.last != last {
		t.Error("a few more arrivals keep the cluster forming")
	}
	r.crowd(50, crowdMin/crowdRest+1)
	if r.forming.last == last {
		t.Error("enough further arrivals did not extend the forming phase")
	}
	r.pass(LAN().SuspicionMax)
	if r.forming.underway(r.now) {
		t.Error("a healthy node is still in the forming phase after SuspicionMax")
	}
}

// When many nodes join, a late one knows only a few others, which are late as well. Its
// accusations of them would keep the whole cluster busy.
func TestAccusationsStopWhereACrowdArrives(t *testing.T) {
	r := newRig(t, 12)
	r.crowd(13, crowdMin+1)
	r.clear()
	r.suspectBy(3, 4)
	r.wantClaim(3, claim(member.Alive, 1, 0))
	r.wantSaid()
}

// Where members write metadata all the time, no two views are equal. That the others answer in time
// shows that they are no longer busy.
func TestPromptAnswersEndTheForming(t *testing.T) {
	r := newRig(t, 12)
	r.crowd(13, crowdMin+1)
	rest := r.forming.last.Add(formingRest * LAN().ProbePeriod)
	for i, inTime := range []bool{true, true, false, true, true} {
		if r.forming.probed(rest, inTime); !r.forming.underway(rest) {
			t.Fatalf("the forming phase ended early, after answer %d", i)
		}
	}
	if r.forming.probed(rest, true); r.forming.underway(rest) {
		t.Errorf("the forming phase continues after %d prompt answers in a row", formingPrompt)
	}
}

// A node with a bad link never has good health, but must still hear of deaths.
func TestANodeInPoorHealthBelievesAccusationsAfterACrowd(t *testing.T) {
	r := newRig(t, 12)
	r.crowd(13, crowdMin+1)
	r.doubted()
	r.now = r.now.Add(LAN().SuspicionMax)
	r.evidence.onHeard(r.now)
	if r.Health() == 0 || !r.forming.underway(r.now) {
		t.Fatal("the node is healthy or no longer forming, want unhealthy and forming")
	}
	r.suspectBy(3, 4)
	r.wantClaim(3, claim(member.Suspect, 1, 0))
	r.listenFor(LAN().Suspicion / 2)
	r.accuse(4, 3, 4, claim(member.Dead, 1, 0))
	r.wantClaim(3, claim(member.Dead, 1, 0))
}

func TestANodeThatWaitsForAViewAccusesNobody(t *testing.T) {
	r := newRig(t, 12)
	r.SetJoining(true)
	if n := r.doubted(); r.entry(n).suspicion.open() {
		t.Error("a node that is still joining opened a suspicion")
	}
	r.SetJoining(false)
	if n := r.doubted(); !r.entry(n).suspicion.open() {
		t.Error("a failed probe opened no suspicion after the join finished")
	}
	r.SetJoining(true)
	r.now = r.now.Add(formingBusy * LAN().SuspicionMax)
	if n := r.doubted(); !r.entry(n).suspicion.open() {
		t.Error("a failed probe opened no suspicion although joining is past its time limit")
	}
}

// The time that the cluster first took to form does not affect a later burst of joins.
func TestEachCrowdHasItsOwnTime(t *testing.T) {
	r := newRig(t, 12)
	r.crowd(13, crowdMin+1)
	r.now = r.now.Add(time.Hour)
	r.crowd(40, crowdMin+1)
	if r.Agree(r.now); r.forming.underway(r.now) {
		t.Error("the forming phase continues although all arrived at once and the views agree")
	}
}

func TestNothingIsConfirmedWhileACrowdArrives(t *testing.T) {
	r := newRig(t, 12)
	quiet := r.doubted()
	public := quiet%12 + 1
	for by := range 8 {
		r.suspectBy(public, (public+by)%12+1)
	}
	r.crowd(13, crowdMin+1)
	r.OnPingReq(r.now, newPerson(3).peer(), &wire.PingReq{Seq: 7, Target: newPerson(public).id, Budget: time.Second})
	r.clear()
	r.relays.tick(r.now.Add(LAN().ProbePeriod))
	r.listenFor(10 * time.Second)
	if said := r.said(); len(said) > 0 {
		t.Errorf("the node sent %v, want no messages", said)
	}
	if r.entry(quiet).suspicion.open() {
		t.Error("the quiet suspicion is still open")
	}
	r.wantClaim(public, claim(member.Suspect, 1, 0))
	r.recover()
	r.Agree(r.now)
	r.listenFor(LAN().ProbePeriod)
	r.wantClaim(public, claim(member.Dead, 1, 0))
}

// The number of arrivals that counts as a crowd grows with the size of the cluster.
func TestACrowdIsAShareOfAll(t *testing.T) {
	const people = crowdMin * crowdShare * 3 / 2
	for arrivals, isCrowd := range map[int]bool{crowdMin + 1: false, crowdMin * 2: true} {
		r := newRig(t, people, func(c *Config) { c.MembersMax = 2 * people })
		r.crowd(people+1, arrivals)
		if got := r.forming.underway(r.now); got != isCrowd {
			t.Errorf("%d arrivals among %d: a crowd: %v", arrivals, people, got)
		}
	}
}
