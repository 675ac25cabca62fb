package sender

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/lab/testsize"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestEveryWriteLeavesTheBacklogOnceAndInOrder(t *testing.T) {
	testsize.Slow(t)
	rapid.Check(t, func(t *rapid.T) {
		rates := rapid.SampledFrom([]int{slow, 16 * slow, fast})
		trips := rapid.SampledFrom([]time.Duration{ms, 80 * ms, 300 * ms})
		sizes := rapid.SampledFrom([]int{1, 900, 10_000})
		r := newRig(t, rates.Draw(t, "rate"), trips.Draw(t, "trip"))
		t.Repeat(map[string]func(*rapid.T){
			"write":   func(t *rapid.T) { r.write(rapid.IntRange(1, 40).Draw(t, "count"), sizes.Draw(t, "size")) },
			"revoke":  func(*rapid.T) { r.put(facts.InternalPrefix+"token", 10) },
			"run":     func(t *rapid.T) { r.run(10 * trips.Draw(t, "time")) },
			"reroute": func(t *rapid.T) { r.rate, r.trip = rates.Draw(t, "rate"), trips.Draw(t, "trip") },
			"refuse":  func(*rapid.T) { r.noRoom = !r.noRoom },
			"congest": func(*rapid.T) { r.net.IsFull = !r.net.IsFull },
			"lose":    func(*rapid.T) { r.pending = nil },
			"foreign": func(*rapid.T) { r.OnForeignBatch(r.now, BatchMax) },
			"tick":    func(*rapid.T) { r.Publish(r.now, r.net) },
		})
		r.finish()
		if r.Backlogged() || r.Sender.Deadline() != member.Never {
			t.Fatalf("the sender is not idle after its last write")
		}
	})
}

func TestAShortBurstIsOneBatch(t *testing.T) {
	r := newRig(t, slow, ms)
	r.write(14, 1000)
	equal(t, "broadcasts before Publish", len(r.log), 0)
	r.finish()
	equal(t, "broadcasts", len(r.log), 1)
}

func TestWritesInALoopShareBatches(t *testing.T) {
	r := newRig(t, fast, 10*ms)
	for range 1000 {
		r.write(1, 1)
		r.run(ms)
	}
	paced := int(time.Second / PauseMin)
	between(t, "batches", len(r.log), paced, paced+PacerBurst+1)
	equal(t, "writes in the last batch of the burst", len(r.log[PacerBurst-1].writes), 1)
}

func TestAClientThatWaitsForEachWriteIsNotPaced(t *testing.T) {
	r := newRig(t, fast, ms/2)
	for range 100 {
		r.write(1, 1)
		r.run(ms)
	}
	equal(t, "batches", len(r.log), 100)
}

func TestEarlyBatchesDoNotDelayLaterBatches(t *testing.T) {
	var p Pacer
	for range 100 {
		p.OnAttempt(at(time.Minute), PauseMin)
	}
	equal(t, "due", p.Due(), at(time.Minute+PauseMin))
}

func TestGroupCommitHoldsBackOnlyABatchThatIsNotFull(t *testing.T) {
	for size, want := range map[int]time.Duration{1: 20 * ms, BatchMax: 0} {
		r := newRig(t, fast, ms)
		began := r.now
		r.held = began.Add(20 * ms)
		r.write(1, size)
		r.finish()
		equal(t, "delay", r.log[0].sent.Sub(began), want)
	}
}

func TestAnImportUsesASlowLinkWithoutFillingItsQueue(t *testing.T) {
	r := newRig(t, slow, 2*ms)
	r.write(2000, 900)
	ideal := time.Duration(r.backlog.bytes) * time.Second / slow
	between(t, "duration", r.finish(), ideal, ideal*11/10)
	between(t, "longest queue", r.queueMax, 0, 2*targetQueue)
	equal(t, "probes", len(r.sent(probe)), trainLength)
	equal(t, "handovers", r.handOvers, 0)
}

func TestATrainEnlargesTheWindowOnAFastLink(t *testing.T) {
	r := newRig(t, fast, 100*ms)
	r.write(2000, 900)
	between(t, "duration", r.finish(), 200*ms, 210*ms)
}

func TestBatchesDoNotWaitLongForALostTrain(t *testing.T) {
	r := newRig(t, fast, ms)
	r.loses = func(p packet) bool { return p.kind == probe }
	r.write(100, 900)
	r.finish()
	equal(t, "wait", r.sent(inTurn)[0].sent.Sub(r.log[0].sent), reviewEvery)
}

func TestALateTrainRevealsHigherLatencyUnlessOthersAreWriting(t *testing.T) {
	for foreign, want := range map[int]time.Duration{0: 200 * ms, BatchMax: ms} {
		r := newRig(t, fast, ms)
		r.Publish(r.now, r.net)
		r.trip = 200 * ms
		r.net.RoundTrip, r.net.Jitter = r.trip, r.trip/2
		r.OnForeignBatch(r.now, foreign)
		r.write(1000, 900)
		r.run(time.Second)
		equal(t, "round trip", r.window.route.trip.value, want)
	}
}

func TestOnlyABacklogOfSeveralBatchesWaitsForADrain(t *testing.T) {
	r := newRig(t, slow, ms)
	r.window.route.trip.doubt(0, 0)
	for _, want := range []bool{false, true} {
		r.write(1, windowFirst)
		equal(t, "drains", r.drains(r.now), want)
	}
}

func TestARefusedBatchIsRetried(t *testing.T) {
	r := newRig(t, fast, ms)
	r.noRoom = true
	r.write(1, 1)
	r.run(time.Second)
	first, _ := r.Withheld()
	equal(t, "first withheld write", first, 1)
	r.noRoom = false
	r.run(PauseMin)
	equal(t, "batches", len(r.log), 1)
}

func TestHurrySendsTheWholeBacklog(t *testing.T) {
	r := newRig(t, slow, ms)
	r.write(1000, 900)
	r.run(time.Second)
	first, _ := r.Withheld()
	equal(t, "first withheld write", first, r.confirmed+1)
	r.Hurry()
	_, withholds := r.Withheld()
	equal(t, "withholds", withholds, false)
	r.run(0)
	equal(t, "published", r.published, r.written)
}

func TestResetForgetsTheBacklog(t *testing.T) {
	r := newRig(t, slow, ms)
	r.write(1000, 900)
	r.run(time.Second)
	r.Sender.Reset()
	equal(t, "deadline", r.Sender.Deadline(), member.Never)
	equal(t, "writes at risk", len(r.AtRisk()), 0)
}

func TestStreamedWritesAreAtRiskUntilAMemberHasThem(t *testing.T) {
	r := newRig(t, slow, ms)
	for _, size := range []int{10, 5000} {
		r.write(1, size)
		r.run(0)
	}
	r.write(1, 10)
	equal(t, "writes at risk", len(r.AtRisk()), 2)
	equal(t, "oldest write at risk", r.AtRisk()[0].Dot().Seq, 2)
	r.OnReceipt(r.now, receipt(2, 2))
	equal(t, "writes at risk after a receipt", len(r.AtRisk()), 1)
}
