package congestion

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// flow sends 200 pieces a second to four peers in turn. fate gives the round trip of each, or 0 if it is lost.
func (r *rig) flow(d time.Duration, fate func(at time.Duration, to byte) time.Duration) {
	type piece struct {
		to          byte
		sent, acked member.Time
	}
	var flying []piece
	for at := time.Duration(0); at < d; at += 5 * ms {
		r.now = r.now.Add(5 * ms)
		to := byte(at/(5*ms)%4 + 1)
		r.OnSent(r.now, peer(to), wire.LaneSmall, 256)
		if trip := fate(at, to); trip > 0 {
			flying = append(flying, piece{to, r.now, r.now.Add(trip)})
		}
		flying = slices.DeleteFunc(flying, func(p piece) bool {
			if p.acked <= r.now {
				r.OnAcked(r.now, peer(p.to), Delivery{Lane: wire.LaneSmall, Pieces: 1, Sent: p.sent, Exact: true})
				r.Measure(r.now, peer(p.to), p.sent)
			}
			return p.acked <= r.now
		})
	}
}

func lossy(trip time.Duration, percent int) func(time.Duration, byte) time.Duration {
	dice := rand.New(rand.NewPCG(1, 2))
	return func(time.Duration, byte) time.Duration {
		if dice.IntN(100) < percent {
			return 0
		}
		return trip
	}
}

// phases gives each second its round trip. The last one stays.
func phases(trips ...time.Duration) func(time.Duration, byte) time.Duration {
	return func(at time.Duration, _ byte) time.Duration { return trips[min(int(at/time.Second), len(trips)-1)] }
}

func TestOnlyADeficitShrinksTheWindow(t *testing.T) {
	for name, tt := range map[string]struct {
		fate    func(time.Duration, byte) time.Duration
		deficit bool
	}{
		"a longer route":             {phases(ms, 800*ms), false},
		"a failover":                 {phases(ms, 0, 300*ms), false},
		"spikes":                     {phases(ms, 1500*ms, 1500*ms, ms, ms, 900*ms, ms), false},
		"a long and lossy route":     {lossy(600*ms, 36), false},
		"heavy loss without a queue": {lossy(ms, 70), false},
		"all peers but one are dead": {func(at time.Duration, to byte) time.Duration {
			if to == 1 || at < 2*time.Second {
				return 300 * ms
			}
			return 0
		}, false},
		"a queue that overflows":         {lossy(300*ms, 60), true},
		"a deep queue that loses little": {lossy(1200*ms, 30), true},
		"a queue that grows":             {func(at time.Duration, _ byte) time.Duration { return ms + at/5 }, true},
	} {
		r := newRig()
		r.flow(10*time.Second, tt.fate)
		s, shrunk := r.Status(r.now), r.Window(r.now, 512) < 512
		if shrunk != tt.deficit || (s.Fallbacks > 0) != tt.deficit {
			t.Errorf("%s: %+v, with a window of %d", name, s, r.Window(r.now, 512))
		}
	}
}

func TestTheDetectorRestsOnlyWhileTheEvidenceIsFresh(t *testing.T) {
	r := newRig()
	r.flow(3*time.Second, lossy(300*ms, 80))
	if r.State(r.now) != Overloaded || !r.Notifies(r.now) {
		t.Errorf("the state is %d while the queue overflows", r.State(r.now))
	}
	r.flow(5*time.Second, phases(300*ms))
	if r.State(r.now) != Congested || r.Notifies(r.now) {
		t.Errorf("the state is %d while all answers come, late", r.State(r.now))
	}
}

func TestAWriterMayAskWhoHasItsWritesOnARouteThatOnlyDelays(t *testing.T) {
	for _, trip := range []time.Duration{250 * ms, 800 * ms} {
		r := newRig()
		r.flow(5*time.Second, phases(ms, trip))
		if got := r.Spend(r.now, Question); !got || r.State(r.now) != Delayed {
			t.Errorf("a round trip of %v: question %t in state %d", trip, got, r.State(r.now))
		}
	}
}

func TestASurgeLeavesNoVerdict(t *testing.T) {
	r := newRig()
	r.now = r.now.Add(1500 * ms) // the late pings were sent after the last prompt one
	r.probe(3*time.Second, 1500*ms)
	if r.State(r.now) != Overloaded || r.Window(r.now, 512) != 1 {
		t.Errorf("at first the state is %d", r.State(r.now))
	}
	r.probe(5*time.Second, 1500*ms)
	if r.State(r.now) != Delayed || r.Window(r.now, 512) != 512 {
		t.Errorf("then it is %d", r.State(r.now))
	}
}

func TestANoticeCountsOnlyBehindAQueueAndIsNotPassedOn(t *testing.T) {
	for trip, want := range map[time.Duration]State{ms: Open, 300 * ms: Overloaded} {
		r := newRig()
		r.probe(3*time.Second, trip)
		r.OnNotice(r.now)
		if r.State(r.now) != want || r.Notifies(r.now) {
			t.Errorf("a round trip of %v: the state is %d, want %d", trip, r.State(r.now), want)
		}
	}
}

// holdBack plays a sender that its window limits, and returns after how long the verdict ends; a minute if it does not.
func (r *rig) holdBack(drained time.Duration, othersSend bool) time.Duration {
	began := r.now
	for n := byte(0); r.verdict.Holds(r.now) && r.now.Sub(began) < time.Minute; n++ {
		r.now = r.now.Add(100 * ms)
		r.OnHeldBack(r.now)
		r.ProbeRTT(r.now)
		if othersSend || !r.Draining(r.now) {
			r.OnMessage(r.now)
		}
		trip := 300 * ms
		if r.Draining(r.now) {
			trip = drained
		}
		r.Measure(r.now, peer(n%4+1), r.now.Add(-trip))
	}
	return r.now.Sub(began)
}

func TestADrainEndsOnlyAWrongVerdict(t *testing.T) {
	for name, tt := range map[string]struct {
		drained             time.Duration
		othersSend, adopted bool
		least, most         time.Duration
	}{
		"the cluster's own queue": {ms, false, false, time.Minute, time.Minute},
		"a foreign queue":         {300 * ms, false, true, 0, 9 * time.Second},
		"others do not drain":     {300 * ms, true, false, 10 * time.Second, 16 * time.Second},
	} {
		r := newRig()
		r.flow(3*time.Second, lossy(300*ms, 80))
		took := r.holdBack(tt.drained, tt.othersSend)
		if adopted := r.paths.HasAdopted(); took < tt.least || took > tt.most || adopted != tt.adopted {
			t.Errorf("%s: the verdict has lasted for %v; the delay is adopted: %v", name, took, adopted)
		}
	}
}

func TestADeficitTakesAWrongAcquittalBack(t *testing.T) {
	r := newRig()
	r.flow(3*time.Second, lossy(300*ms, 80))
	r.holdBack(300*ms, false)
	r.flow(4*time.Second, lossy(300*ms, 80))
	if r.Standing(r.now) == 0 {
		t.Error("the delay still passes for that of the route")
	}
	if took := r.holdBack(300*ms, false); took < 30*time.Second {
		t.Errorf("the next acquittal comes after %v", took)
	}
}

func TestLossIsADeficitBehindAShortQueueButNotWithJitter(t *testing.T) {
	for jitter, deficit := range map[time.Duration]bool{0: true, 60 * ms: false} {
		r, dice := newRig(), rand.New(rand.NewPCG(3, 4))
		r.probe(time.Minute, 90*ms)
		r.flow(5*time.Second, func(at time.Duration, _ byte) time.Duration {
			if at > time.Second && dice.IntN(100) < 70 {
				return 0
			}
			return 102*ms + []time.Duration{0, jitter / 2, jitter}[at/(5*ms)%3]
		})
		if got := r.Status(r.now).Fallbacks > 0; got != deficit {
			t.Errorf("a jitter of %v: a deficit is found: %v", jitter, got)
		}
	}
}

func TestTheWindowGrowsOnlyWhenResendsAreNoLongerRefused(t *testing.T) {
	r := newRig()
	r.flow(3*time.Second, lossy(300*ms, 80))
	r.flow(time.Second, phases(ms))
	small := r.Window(r.now, 512)
	for range 8 {
		r.onRefused(r.now)
		r.flow(500*ms, phases(ms))
	}
	if got := r.Window(r.now, 512); got > small {
		t.Errorf("the window has grown from %d to %d", small, got)
	}
	r.flow(6*time.Second, phases(ms))
	if got := r.Window(r.now, 512); got != 512 {
		t.Errorf("the window stays at %d", got)
	}
}
