package swim

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

func TestSilenceIsNoEvidence(t *testing.T) {
	r := newRig(t, 4)
	for _, by := range []int{2, 3, 4} {
		r.suspectBy(1, by)
	}
	began := r.evidence.connectedTime(r.now)
	deaf := LAN().ProbePeriod * 3 / 2
	r.now = r.now.Add(deaf + 20*time.Second)
	r.wantClock(began.Add(deaf))
	r.judge.tick(r.now)
	r.wantClaim(1, claim(member.Suspect, 1, 0)) // although the suspicion timed out long ago
	r.evidence.onHeard(r.now)
	r.wantClock(began.Add(deaf))
	r.listenFor(LAN().Suspicion - deaf)
	r.wantClaim(1, claim(member.Dead, 1, 0))
}

// A node that hears from no member for longer than SuspicionMax assumes that it is alone.
func TestLongSilenceIsEvidence(t *testing.T) {
	r := newRig(t, 4)
	began := r.evidence.connectedTime(r.now)
	r.now = r.now.Add(time.Hour)
	r.wantClock(began.Add(time.Hour - LAN().SuspicionMax))

	r = newRig(t, 1) // the only other one may have died
	began = r.evidence.connectedTime(r.now)
	r.now = r.now.Add(time.Minute)
	r.wantClock(began.Add(time.Minute))
}

func (r *rig) wantClock(want member.Time) {
	r.Helper()
	if got := r.evidence.connectedTime(r.now); got != want {
		r.Errorf("the clock of evidence is off by %v", got.Sub(want))
	}
}

// The driver may deliver many inputs before the overdue tick. One pause must still
// count only once.
func TestAPauseIsLeftOutOnce(t *testing.T) {
	r := newRig(t, 4)
	r.suspectBy(1, 2)
	r.complaint(3, 2)
	began := r.evidence.connectedTime(r.now)
	r.now = r.now.Add(time.Hour)
	for range 3 {
		r.OnPause(r.now, time.Hour)
		r.Heard(r.now, newPerson(2).id)
		if d := r.Deadline(); d < r.now {
			t.Fatalf("still %v late", r.now.Sub(d))
		}
	}
	r.wantClock(began)
}

func TestASuspicionDoesNotSpinWhileTheClockStandsStill(t *testing.T) {
	r := newRig(t, 4)
	r.suspectBy(1, 2)
	r.now = r.now.Add(LAN().SuspicionMax / 2)
	s := &r.entry(1).suspicion
	s.started, s.next = r.evidence.connectedTime(r.now).Add(1-LAN().Suspicion), r.now
	r.judge.tick(r.now)
	if pause := s.next.Sub(r.now); pause < time.Millisecond {
		t.Errorf("it is due again after %v", pause)
	}
}
