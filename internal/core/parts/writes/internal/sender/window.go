package sender

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// window is the send window, which limits the bytes that are sent and not acknowledged. Its size is the amount that
// members acknowledge within the target delivery time. A backlog therefore waits at its writer, and not in a network
// queue that other writers have to pass.
//
// Invariants:
//   - windowMin <= size <= [WindowMax].
//   - An empty window admits a batch of any size, so a large value cannot block the backlog.
//   - A flight raises the measured size to at most growthMax times the bytes that were in flight with it.
type window struct {
	flights   flights
	route     route
	bytes     int                     // the measured size, while valid runs
	valid     effect.Timer            // a size that is not used says nothing about the network (RFC 7661)
	unlimited bool                    // this node is leaving
	wall      func(member.Time) int64 // [Node.Wall]
}

const (
	// The first window has windowFirst, and what rateFirst carries in a round trip. Each member gets a copy, so
	// it is smaller than TCP's. windowMin keeps headers and acks a small part of the traffic.
	windowFirst = 4 << 10
	rateFirst   = 256 << 10
	windowMin   = 1 << 10
	// In a window that was measured to be at most datagramsMax, each batch fits into a datagram.
	// The handshake of a connection would take more than the whole window.
	datagramsMax = 6 << 10
	// burstMax is the largest backlog that an unused window takes as one batch. To divide it would cost more packets than it spares others.
	burstMax    = 16 << 10
	windowValid = 10 * time.Second
	// growthMax is by which factor the window may grow in one round. A LAN is in full use after three.
	growthMax = 8
	// A batch that takes narrowTargets shows a slow link, whatever a train has said.
	narrowTargets = 4
)

// isMeasured reports whether recent flights have determined the size.
func (w *window) isMeasured(now member.Time) bool { return w.valid.Running(now) }

// size returns how many bytes may be in flight.
func (w *window) size(now member.Time) int {
	if w.unlimited {
		return WindowMax
	}
	if w.isMeasured(now) {
		return max(w.bytes, w.route.headroom.size(now))
	}
	return max(w.first(), w.route.headroom.size(now))
}

// isWide reports whether the link has room to spare, so that a late batch is no reason to send less.
func (w *window) isWide(now member.Time) bool { return w.unlimited || w.route.headroom.size(now) > 0 }

// first returns the size of a window that is not measured.
func (w *window) first() int {
	return windowFirst + int(min(w.route.trip.value, time.Second)*rateFirst/time.Second)
}

// batchSize returns how large a batch may be. With two under way, the network is not idle while one is confirmed.
func (w *window) batchSize(now member.Time) int {
	size := w.size(now)
	if size <= datagramsMax && w.isMeasured(now) {
		return windowMin
	}
	return min(size/2, BatchMax)
}

// admits reports whether a batch may be sent. A single large value leaves room for small writes.
func (w *window) admits(now member.Time, bytes int) bool {
	if len(w.flights) == 0 || w.unlimited {
		return true
	}
	size, oldest := w.size(now), &w.flights[0]
	if oldest.isMissingAfter(now, w.route.target()) && !w.isWide(now) {
		size = windowMin
	}
	return w.flights.load()+bytes <= max(size, oldest.bytes+size/2)
}

// takesWhole reports whether a backlog is a short burst after a rest. Its first write may have gone ahead.
func (w *window) takesWhole(now member.Time, bytes int) bool {
	return bytes <= burstMax && !w.isMeasured(now) && w.flights.load() <= windowMin
}

// wantsTrain reports whether a packet train should precede a backlog with the given number of writes and bytes.
// Only a burst that does not fit into the window gains from a train.
func (w *window) wantsTrain(now member.Time, writes, bytes int) bool {
	isBurst := bytes > trainWorth(w.route.trip.value) && writes+len(w.flights) > 1
	if !isBurst || w.flights.load()+bytes <= w.size(now) {
		return false
	}
	return w.route.headroom.wantsTrain(now, w.route.trip.value)
}

// awaitsTrain reports whether batches have to wait for the result of a packet train.
func (w *window) awaitsTrain(now member.Time) bool {
	return w.route.headroom.hold.Running(now) && !w.unlimited
}

// wantsDrain reports whether it is time to pause and measure the round trip.
func (w *window) wantsDrain(now member.Time) bool {
	return !w.isWide(now) && w.route.trip.drain.Due(now)
}

// liftLimit makes the window admit everything from now on.
func (w *window) liftLimit() { w.unlimited = true }

// onSent adds a batch to the window.
func (w *window) onSent(now member.Time, f flight) {
	w.flights.add(now, f, w.route.target())
	w.route.onBatch(now, f.bytes, true)
}

// onReceipt takes the receipt of any broadcast. It reports whether writes have arrived at some member.
func (w *window) onReceipt(now member.Time, e *effect.Event) (progress bool) {
	if f := w.flights.find(e.Seq); f != nil {
		if f.bytes == 0 && e.Count > 1 && !f.arrived {
			w.onProbe(now.Sub(f.sent))
		}
		f.onReceipt(now, e)
		progress = f.arrived && f.bytes > 0
		w.tick(now)
	}
	w.route.onReceipt(now, e)
	return progress
}

// onProbe takes the round trip that the probe of a drain has measured.
func (w *window) onProbe(took time.Duration) {
	former := w.route.target()
	w.route.trip.onProbe(took)
	if w.route.target() > 4*former && w.bytes < w.first() { // it has shrunk for nothing
		w.valid.Stop()
	}
}

// observe takes the state of the network, and the bytes in the backlog.
//
// It discards the headroom if the link is full, or if a batch takes far too long for a fast link. Trains and probes can
// miss both cases: a token bucket lets them pass at once, and a full queue delays all of them alike.
func (w *window) observe(now member.Time, net Network, waiting int) {
	w.route.observe(now, net, waiting, w.flights.load())
	isLate := len(w.flights) > 0 && w.flights[0].isMissingAfter(now, narrowTargets*w.route.target())
	if net.IsFull || isLate {
		w.route.headroom.discard()
	}
}

// deadline returns when tick has something to do.
func (w *window) deadline() member.Time {
	return min(w.route.headroom.hold.Deadline(), w.flights.deadline())
}

// tick ends the flights whose time is over.
func (w *window) tick(now member.Time) {
	w.route.headroom.tick(now)
	w.flights = slices.DeleteFunc(w.flights, func(f flight) bool {
		switch {
		case !f.end.Due(now):
			return false
		case f.bytes > 0:
			w.resize(f.end.Deadline(), &f)
		case !f.arrived: // this node may be alone
			w.route.trip.cancelDrain()
		}
		return true
	})
}

// resize adapts the window to the time that a flight has taken.
func (w *window) resize(now member.Time, f *flight) {
	size, took := w.size(now), max(now.Sub(f.sent), time.Microsecond)
	target := w.route.target()
	fits := int(min(int64(f.load)*int64(target)/int64(took), growthMax*int64(f.load), WindowMax))
	if 2*took > target && 2*f.load > size {
		w.route.trip.doubt(now, w.wall(now))
	}
	switch {
	case took > target && (f.load > windowMin || 2*f.load > size):
		size = max(min(size, fits), windowMin)
	case fits >= size:
		size += int(int64(fits-size) * int64(f.bytes) / int64(f.load)) // one lucky flight counts only for its share
	default: // too little was under way to tell
		return
	}
	w.bytes = size
	w.valid.Start(now, windowValid)
}
