package sender

import (
	"fmt"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

const trainTrip = 20 * ms

// afterTrain returns the headroom after a train whose last datagram was late by some time.
func afterTrain(late time.Duration) (h headroom) {
	h.beginTrain(0, trainTrip, Network{RoundTrip: trainTrip}, true)
	h.onSent(0, 1)
	h.onReceipt(at(trainTrip+late), receipt(1, 2))
	return h
}

func TestTheDelayOfATrainGivesTheHeadroom(t *testing.T) {
	for late, want := range map[time.Duration]int{0: WindowMax, ms: 384_750, 2 * ms: 192_375, 12 * ms: 0} {
		h := afterTrain(late)
		equal(t, fmt.Sprint("late by ", late), h.size(at(time.Second)), want)
		equal(t, "after a rest", h.size(at(windowValid)), 0)
	}
}

func TestProbesEnlargeTheHeadroomUntilTheyMeetAQueue(t *testing.T) {
	for queue, factor := range map[time.Duration]int{0: growthMax, trainTrip: 1, targetQueue: 0} {
		h := afterTrain(ms)
		now := h.probeDue()
		before := h.size(now)
		h.onSent(now, 2)
		h.onReceipt(now.Add(trainTrip+queue), receipt(2, 2))
		equal(t, fmt.Sprint("behind a queue of ", queue), h.size(now), factor*before)
	}
}

func TestALostProbeDiscardsTheHeadroom(t *testing.T) {
	h := afterTrain(ms)
	h.onSent(h.probeDue(), 2)
	h.onSent(h.probeDue(), 3)
	equal(t, "size", h.size(at(time.Second)), 0)
	equal(t, "next probe", h.probeDue(), member.Never)
}

func TestABacklogGetsAnotherTrainOnlyIfTheLatencyRises(t *testing.T) {
	h, later := afterTrain(12*ms), at(time.Minute)
	equal(t, "same latency", h.wantsTrain(later, trainTrip), false)
	equal(t, "higher latency", h.wantsTrain(later, 2*trainTrip), true)
	h.onBacklogEnd()
	equal(t, "next backlog", h.wantsTrain(later, trainTrip), true)
}

func TestADrainTellsLatencyFromAQueue(t *testing.T) {
	for name, c := range map[string]struct {
		probes []time.Duration
		want   time.Duration
		drains bool
	}{
		"steady delay":    {[]time.Duration{110 * ms, 100 * ms, 105 * ms}, 100 * ms, false},
		"too few probes":  {[]time.Duration{100 * ms, 100 * ms}, 10 * ms, true},
		"shrinking queue": {[]time.Duration{400 * ms, 200 * ms, 100 * ms}, 10 * ms, true},
		"empty queue":     {[]time.Duration{400 * ms, 12 * ms}, 10 * ms, false},
	} {
		m := minTrip{value: 10 * ms}
		m.doubt(0, 0)
		for _, took := range c.probes {
			m.onProbe(took)
		}
		equal(t, name, m.value, c.want)
		equal(t, name+": drains", m.drain.Due(at(drainEvery)), c.drains)
	}
}

func TestDrainsFollowTheClockOfTheCluster(t *testing.T) {
	const offset = time.Hour + time.Second
	for _, now := range []time.Duration{0, 700 * ms, 2900 * ms} {
		var m minTrip
		m.doubt(at(now), int64(offset+now))
		equal(t, "drain", m.drain.Deadline(), at(3*time.Second))
	}
}

func TestADelayCountsAsLatencyOnlyWhileWritersAreIdle(t *testing.T) {
	var r route
	r.observe(0, Network{RoundTrip: ms}, 0, 0)
	r.onBatch(0, windowMin, false)
	delayed := Network{RoundTrip: 100 * ms, SteadyDelay: 100 * ms, HasDelay: true}
	r.observe(at(time.Second), delayed, 0, 0)
	equal(t, "after another writer's batch", r.trip.value, ms)
	r.observe(at(drainEvery), delayed, 0, 0)
	equal(t, "at rest", r.trip.value, 100*ms)
	r.observe(at(drainEvery), delayed, burstMax+1, 0)
	equal(t, "before a burst", r.trip.value, ms)
}

func TestOnlyPromptProbesInARowProveAStall(t *testing.T) {
	// The events are a prompt probe (p), a late probe (l), and the arrival of a batch (a).
	for events, want := range map[string]bool{"pp": false, "ppp": true, "pplpp": false, "ppapp": false, "lappp": true} {
		s := newStall(0)
		for _, event := range events {
			s.onSent(0, 1)
			switch event {
			case 'p':
				s.onReceipt(at(ms), receipt(1, 2), probeSlack)
			case 'l':
				s.onReceipt(at(time.Second), receipt(1, 2), probeSlack)
			case 'a':
				s.onArrival(0)
			}
		}
		equal(t, events, s.isProven(at(time.Second)), want)
	}
}
