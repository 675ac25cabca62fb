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
