package sender

import (
	"fmt"
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// windowWith returns a window into which broadcast 1 was sent at time 0. Its target delivery time is targetQueue.
func windowWith(bytes int) *window {
	w := &window{wall: func(now member.Time) int64 { return int64(now) }}
	w.onSent(0, flight{broadcast: 1, bytes: bytes})
	return w
}

func TestTheWindowIsWhatIsAcknowledgedWithinTheTarget(t *testing.T) {
	for name, c := range map[string]struct {
		bytes int
		took  time.Duration
		want  int
	}{
		"half the target":       {windowFirst, targetQueue / 2, 2 * windowFirst},
		"twice the target":      {windowFirst, 2 * targetQueue, windowFirst / 2},
		"bounded growth":        {windowFirst, ms, growthMax * windowFirst},
		"largest size":          {1 << 20, ms, WindowMax},
		"smallest size":         {windowFirst, time.Minute, windowMin},
		"a small, late batch":   {100, time.Second, windowFirst},
		"a small, prompt batch": {100, ms, windowFirst},
	} {
		w := windowWith(c.bytes)
		w.onReceipt(at(c.took), receipt(1, members))
		equal(t, name, w.size(at(c.took)), c.want)
		equal(t, name+", after a rest", w.size(at(c.took+windowValid)), windowFirst)
	}
}

func TestASmallMeasuredWindowSendsDatagrams(t *testing.T) {
	w := windowWith(windowFirst)
	equal(t, "batch size at first", w.batchSize(0), windowFirst/2)
	w.onReceipt(at(targetQueue), receipt(1, members))
	equal(t, "measured batch size", w.batchSize(at(targetQueue)), windowMin)
}

func TestWhatTheWindowAdmits(t *testing.T) {
	equal(t, "the largest batch, if empty", new(window).admits(0, BroadcastMax), true)
	equal(t, "the rest of its size", windowWith(1000).admits(0, windowFirst-1000), true)
	equal(t, "one more byte", windowWith(1000).admits(0, windowFirst-999), false)
	equal(t, "a small write behind a large value", windowWith(1<<20).admits(0, 1000), true)
	equal(t, "a write behind an overdue batch", windowWith(1000).admits(at(targetQueue+ms), 1000), false)
}

func TestTheFasterMembersSetThePace(t *testing.T) {
	for count, want := range map[int]member.Time{1: member.Never, 2: at(500 * ms), 3: at(200 * ms)} {
		w := windowWith(windowFirst)
		w.onReceipt(at(100*ms), receipt(1, count))
		w.onReceipt(at(150*ms), receipt(1, count))
		equal(t, fmt.Sprint("end with a count of ", count), w.deadline(), want)
	}
	equal(t, "end of a small batch that nobody has", windowWith(100).deadline(), at(lostTargets*targetQueue))
}

func TestOnlyALateAckEndsAFlightWithoutAReceipt(t *testing.T) {
	for took, want := range map[time.Duration]int{time.Second: 1, Retention: 0} {
		w := windowWith(windowFirst)
		w.flights.onAck(at(took), 1, false)
		w.tick(at(took + lateGrace))
		equal(t, fmt.Sprint("flights after ", took), len(w.flights), want)
	}
}

func TestAFullLinkOrALateBatchDiscardsTheHeadroom(t *testing.T) {
	const limit = narrowTargets * targetQueue
	for _, c := range []struct {
		age          time.Duration
		isFull, want bool
	}{{limit, false, true}, {limit, true, false}, {limit + ms, false, false}} {
		w := windowWith(windowFirst)
		w.route.headroom = afterTrain(ms)
		w.observe(at(c.age), Network{IsFull: c.isFull}, 0)
		equal(t, fmt.Sprintf("%+v", c), w.isWide(at(c.age)), c.want)
	}
}

func TestALostProbeEndsTheDrain(t *testing.T) {
	w := windowWith(0)
	w.route.trip.doubt(0, 0)
	equal(t, "drains", w.wantsDrain(at(drainEvery)), true)
	w.tick(at(drainEvery))
	equal(t, "drains after the loss", w.wantsDrain(at(drainEvery)), false)
}
