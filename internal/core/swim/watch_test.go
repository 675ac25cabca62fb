package swim

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

func TestAWatchNeedsAnAnswerAfterAPauseForItsVerdict(t *testing.T) {
	r := newRig(t, 12)
	for by := 4; by <= 11; by++ {
		r.suspectBy(3, by)
	}
	r.judge.watch(r.now, r.entry(3))
	round := func(pause time.Duration) {
		r.judge.onControl(r.now, newPerson(4).id, r.send.nextSeq())
		r.now = r.now.Add(time.Second + pause)
		if pause > 0 {
			r.OnPause(r.now, pause)
		}
		r.judge.tickWatches(r.now)
	}
	for range accuseRounds + refuteRounds - 2 {
		round(0)
	}
	round(time.Minute)
	r.wantClaim(3, claim(member.Suspect, 1, 0))
	round(0)
	r.wantClaim(3, claim(member.Dead, 1, 0))
}

func TestALargeCrowdThatLacksCPUTimeIsNotWatched(t *testing.T) {
	for name, c := range map[string]struct {
		members                  int
		crowd, starved, isWanted bool
	}{
		"large crowd without CPU time":   {rushMin + 20, true, true, false},
		"large crowd":                    {rushMin + 20, true, false, true},
		"small crowd without CPU time":   {rushMin - 20, true, true, true},
		"large cluster without CPU time": {rushMin + 20, false, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, c.members)
			r.forming.last = 0
			r.judge.watch(r.now, r.entry(3))
			if c.crowd {
				r.forming.last = r.now
			}
			if c.starved {
				r.judge.starved.Start(r.now, time.Minute)
			}
			r.judge.watch(r.now, r.entry(4))
			r.judge.tickWatches(r.now.Add(2 * time.Second))
			for _, i := range []int{3, 4} {
				if got := r.judge.watchOf(r.entry(i)) != nil; got != c.isWanted {
					t.Errorf("member %d is watched: %v, want %v", i, got, c.isWanted)
				}
			}
		})
	}
}
