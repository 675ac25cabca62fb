package sender

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// route is what the sender has measured about the way to the members: the latency, and whether bandwidth is plentiful.
// Higher latency calls for a larger window, and a queue calls for a smaller window, but both show as a delay. The route
// therefore tracks whether any writer has been busy, and passes a delay on to its estimators accordingly.
//
// Invariant: outside a drain, a delay counts as latency only if no recent batch of any writer can explain it.
type route struct {
	trip     minTrip
	headroom headroom
	foreign  effect.Timer // runs while the batches of other writers may be causing a queue
	busy     effect.Timer // runs for drainEvery after a batch of any writer that may cause a queue
}

// A batch should be acknowledged within targetQueue plus targetTrips round trips. A large batch takes several hops, and
// each hop may have to open a connection.
const (
	targetQueue = 250 * time.Millisecond
	targetTrips = 16
)

// target returns the target delivery time of a batch.
func (r *route) target() time.Duration { return targetOf(r.trip.value) }

func targetOf(trip time.Duration) time.Duration { return targetQueue + targetTrips*trip }

// onBatch notes a batch of any writer.
func (r *route) onBatch(now member.Time, bytes int, isOwn bool) {
	if bytes < windowMin/2 {
		return
	}
	r.busy.Start(now, drainEvery)
	if !isOwn {
		r.foreign.Start(now, reviewEvery)
	}
}

// forgetOtherWriters treats the other writers as idle until their next batch arrives.
func (r *route) forgetOtherWriters() { r.foreign.Stop() }

// observe follows the round trip that the node measures, given the bytes in the backlog and in flight. A delay that began
// while all writers were idle is probably latency. A burst does not rely on that assumption, and tests the link.
func (r *route) observe(now member.Time, net Network, waiting, inFlight int) {
	r.trip.onSample(net.RoundTrip)
	switch {
	case waiting > burstMax, inFlight > 4*burstMax, !net.HasDelay:
		r.trip.retract()
	case !r.busy.Running(now) && inFlight < windowMin/2:
		r.trip.assume(net.SteadyDelay)
	}
}

// onTrainSent notes a packet train that ends with the broadcast last. The argument wasBusy says whether this node has
// recently made use of its window.
func (r *route) onTrainSent(now member.Time, last uint64, net Network, wasBusy bool) {
	atRest := !wasBusy && !r.foreign.Running(now)
	r.headroom.beginTrain(now, r.trip.value, net, atRest)
	r.headroom.onSent(now, last)
}

// onReceipt takes the receipt of any broadcast. If a train was late although no writer was busy, a drain begins.
func (r *route) onReceipt(now member.Time, e *effect.Event) {
	took, unexplained := r.headroom.onReceipt(now, e)
	if unexplained && !r.foreign.Running(now) {
		r.trip.onLateTrain(now, took)
	}
}
