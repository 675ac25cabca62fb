package swim

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// answerLate makes one member answer a probe late, while all others answer at once, and returns
// its number.
func (r *rig) answerLate(after time.Duration) int {
	late := r.startProbe()
	seq := r.prober.probe.seq
	r.now = r.now.Add(after)
	r.answers.prompt = r.now // other members answered in time
	r.OnAck(r.now, newPerson(late).peer(), &wire.Ack{Seq: seq})
	return late
}

func TestAMemberThatAnswersLateIsGivenTwiceTheTime(t *testing.T) {
	const late = 2 * time.Second
	r := newRig(t, 12)
	n := r.answerLate(late)
	e := r.entry(n)
	for _, at := range []time.Duration{0, 2*late - 1} {
		if !e.isLate(r.now.Add(at)) {
			t.Errorf("the member no longer counts as late %v after its answer", at)
		}
	}
	if e.isLate(r.now.Add(2 * late)) {
		t.Error("the member still counts as late after twice its delay")
	}
	if r.judge.doubt(r.now, e); e.suspicion.open() {
		t.Error("a suspicion was opened for a late member")
	}
	r = newRig(t, 12)
	if n := r.answerLate(r.answers.lateAfter() - 1); r.entry(n).isLate(r.now) {
		t.Error("an answer in time counts as late")
	}
}

// An answer is late only in comparison with those of other members: a node whose own queue is
// long reads all answers late.
func TestANodeThatIsLateItselfExcusesNobody(t *testing.T) {
	r := newRig(t, 12)
	for range 3 {
		n := r.startProbe()
		seq := r.prober.probe.seq
		r.now = r.now.Add(5 * time.Second)
		r.OnAck(r.now, newPerson(n).peer(), &wire.Ack{Seq: seq})
		if r.entry(n).isLate(r.now) {
			t.Fatal("a member counts as late although this node got no answer in time")
		}
	}
}

func TestALostPingMakesNoAnswerLate(t *testing.T) {
	r := newRig(t, 12)
	r.startProbe()
	r.answer()
	n := r.startProbe()
	r.now = r.now.Add(LAN().ProbeTimeout)
	r.prober.tick(r.now) // pings again
	again := r.prober.probe.again
	r.now = r.now.Add(r.answers.lateAfter())
	if r.OnAck(r.now, newPerson(n).peer(), &wire.Ack{Seq: again}); r.entry(n).isLate(r.now) {
		t.Error("an answer to the second ping was timed from the first")
	}
}

// The member hears of its suspicion, and denies it, through the same queue.
func TestASuspectThatIsLateIsNotHeldDeadBeforeItCanDeny(t *testing.T) {
	const late = 8 * time.Second
	r := newRig(t, 12)
	n := r.answerLate(late)
	for by := range 8 {
		if by+1 != n {
			r.suspectBy(n, by+1)
		}
	}
	r.listenFor(2*late - time.Second)
	r.wantClaim(n, claim(member.Suspect, 1, 0))
	accuser := n%12 + 1
	r.accuse(accuser, n, accuser, claim(member.Dead, 1, 0))
	r.wantClaim(n, claim(member.Suspect, 1, 0))
	r.listenFor(2 * time.Second)
	r.wantClaim(n, claim(member.Dead, 1, 0))
}

func TestOthersAreToldThatASuspectIsLate(t *testing.T) {
	r := newRig(t, 12)
	n := r.answerLate(3 * time.Second)
	if r.spread(effect.Lateness) != 0 {
		t.Error("a Late message was spread about a member that is not a suspect")
	}
	r.suspectBy(n, n%12+1)
	if got := r.spread(effect.Lateness); got != 1 {
		t.Errorf("%d Late messages were spread about a late suspect, want 1", got)
	}

	r = newRig(t, 12)
	r.suspectBy(3, 4)
	word := wire.Late{Subject: newPerson(3).id, Claim: claim(member.Suspect, 1, 0), Millis: 9000}
	for range 2 {
		r.OnLate(r.now, newPerson(5).peer(), &word)
	}
	if got := r.spread(effect.Lateness); got != 1 || !r.entry(3).isLate(r.now.Add(9*time.Second-1)) {
		t.Errorf("a received Late message was not applied, or passed on %d times; want once", got)
	}
	word.Millis = 1 << 63
	if r.OnLate(r.now, newPerson(5).peer(), &word); r.entry(3).isLate(r.now.Add(LAN().SuspicionMax)) {
		t.Error("a Late message with a huge delay was not capped")
	}
	word.Claim.Epoch = 9
	word.Subject = newPerson(6).id
	if r.OnLate(r.now, newPerson(5).peer(), &word); r.entry(6).isLate(r.now) {
		t.Error("a Late message for another epoch was accepted")
	}
}

// A witness that has just heard from a late member answers for it. A ping would make the member's
// queue longer.
func TestAWitnessAnswersForAMemberThatIsLate(t *testing.T) {
	r := newRig(t, 12)
	n := r.answerLate(3 * time.Second)
	r.clear()
	asker := n%12 + 1
	r.OnPingReq(r.now, newPerson(asker).peer(), &wire.PingReq{Seq: 7, Target: newPerson(n).id, Budget: time.Second})
	if got := r.said(); len(got) != 1 || len(r.relays.running) != 0 {
		t.Errorf("the witness sent %v, want one answer and no relayed ping", got)
	}
	for _, c := range r.Ready(r.now, nil, 12) {
		if c.ID == newPerson(n).id {
			t.Error("rumors are pushed to a member that is late")
		}
	}
}

// spread counts the rumors of a kind since the last clear.
func (r *rig) spread(kind effect.RumorKind) (count int) {
	for _, rumor := range r.out.Rumors {
		if rumor.Key.Kind == kind {
			count++
		}
	}
	return count
}
