package sender

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// headroom keeps the send window from slowing down a burst on a fast link. The delivery time of a batch says little about
// bandwidth, because it includes handshakes, TCP slow start and several hops. A burst therefore begins with a packet
// train: a few full datagrams, the last of which is late by the time that the link needs for all of them. If that time
// is short, the window is enlarged at once. Probes then enlarge it further, until a probe is delayed by a queue.
//
// Trains are not repeated during a backlog, because they would use much of a slow link, and queue behind the writer's
// own data. Sending the first batch during the train does not end a burst sooner on routes with high latency.
//
// Invariants:
//   - The headroom is a lower bound for the window, so it never shrinks the window.
//   - A backlog gets one train, and another only if the latency has risen.
//   - Batches wait at most reviewEvery for the result of a train.
type headroom struct {
	bytes    int           // the least size of the window while valid runs; 0: the link may be slow
	valid    effect.Timer  // from the last train, or the last probe that met no queue
	trip     time.Duration // the round trip that was expected of the train
	shortest time.Duration // the shortest one that was known; less than trip if the route seems to have grown
	jitter   time.Duration
	atRest   bool         // no writes were under way before the train
	tested   bool         // the present backlog has had its train
	hold     effect.Timer // runs until the train is answered. Batches wait meanwhile, since their size depends on it.

	test uint64 // number of the broadcast that is the last probe, or ends the train; 0 once it is answered
	sent member.Time
}

const (
	// trainLength is the datagrams of a train. Each has trainPadding bytes, so they take 12 ms at 2 Mbit/s.
	trainLength  = 3
	trainPadding = 900
	// trainCopies is how many copies of a batch are taken to share the link. The first member to answer has waited for only one.
	trainCopies = 4
	// trainRateMax bounds what a train proves, in bytes for each second of round trip. A token bucket lets a train pass at once.
	trainRateMax = 256 << 20
	// noiseMax is the longest delay that jitter is taken to hide.
	noiseMax = 2 * time.Millisecond
	// probeTrips is the pause between two probes. A batch is on the wire by then, also if it needed a new connection.
	probeTrips = 4
)

// trainWorth returns the backlog above which a train pays. On a LAN it saves only milliseconds, so it must be a small part of the bytes.
func trainWorth(trip time.Duration) int {
	if trip < PauseMin {
		return 2 * burstMax
	}
	return burstMax
}

// size returns the least size of the window; 0 unless the link is fast.
func (h *headroom) size(now member.Time) int {
	if !h.valid.Running(now) {
		return 0
	}
	return h.bytes
}

// wantsTrain reports whether a train is due: once for a backlog, and again if a drain has found a longer route.
func (h *headroom) wantsTrain(now member.Time, shortest time.Duration) bool {
	isKnown := h.tested || h.valid.Running(now)
	return !isKnown || shortest > h.trip+probeSlack
}

// beginTrain forgets the last train. onSent must follow. The recent round trip counts in place of the shortest one if it is
// steady, and was measured at rest.
func (h *headroom) beginTrain(now member.Time, shortest time.Duration, net Network, atRest bool) {
	*h = headroom{trip: shortest, shortest: shortest, jitter: net.Jitter, tested: true, atRest: atRest}
	if atRest && net.Jitter < net.RoundTrip/16 {
		h.trip = max(shortest, net.RoundTrip)
	}
	h.valid.Start(now, windowValid)
	h.hold.Start(now, reviewEvery)
}

// onBacklogEnd allows a new train for the next backlog.
func (h *headroom) onBacklogEnd() { h.tested = false }

// discard forgets the estimate and its probe. A train that is still in flight remains valid.
func (h *headroom) discard() {
	if h.bytes > 0 {
		h.bytes = 0
		h.test = 0
	}
}

// tick stops waiting for a train that no member has acknowledged in time.
func (h *headroom) tick(now member.Time) {
	if h.hold.Due(now) {
		h.hold.Stop()
	}
}

// probeDue returns when to send the next probe.
func (h *headroom) probeDue() member.Time {
	switch {
	case h.bytes == 0:
		return member.Never
	case h.test != 0 || h.bytes == WindowMax:
		return h.sent.Add(probeTrips*h.trip + targetQueue)
	}
	return h.sent.Add(probeTrips*h.trip + time.Millisecond)
}

// onSent notes a probe, or the end of a train.
func (h *headroom) onSent(now member.Time, broadcast uint64) {
	if h.test != 0 { // no member has answered the last one
		h.bytes = 0
		broadcast = 0
	}
	if broadcast == 0 {
		h.hold.Stop()
	}
	h.test, h.sent = broadcast, now
}

// onReceipt takes the first answer to a train or a probe. It reports a train that was sent at rest and has not opened the window.
func (h *headroom) onReceipt(now member.Time, e *effect.Event) (took time.Duration, unexplained bool) {
	if e.Seq == h.test && (e.Count > 1 || e.Done) {
		h.hold.Stop()
	}
	if e.Seq != h.test || e.Count < 2 {
		return 0, false
	}
	h.test = 0
	took = now.Sub(h.sent)
	late := took - h.trip
	switch {
	case h.bytes == 0:
		h.onTrain(late)
		unexplained = h.bytes == 0 && h.atRest
	case late <= h.trip/4+noiseMax:
		h.bytes = min(growthMax*h.bytes, WindowMax)
		h.valid.Start(now, windowValid)
	case late > h.trip+targetQueue/2:
		h.bytes = 0
	}
	return took, unexplained
}

// onTrain estimates the bandwidth from the delay of a train.
func (h *headroom) onTrain(late time.Duration) {
	if late < 0 { // a very early answer shows that the longer round trip was a queue after all
		late = min(-late-2*h.jitter, late+h.trip-h.shortest)
	}
	late = max(late, min(h.jitter/4, noiseMax), time.Microsecond)
	fits := trainLength * trainPadding * int64(targetOf(h.trip)) / int64(trainCopies*late)
	if fits >= BatchMax {
		h.bytes = int(min(fits, int64(min(h.trip, time.Second)*trainRateMax/time.Second), WindowMax))
	}
}
