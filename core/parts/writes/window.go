package writes

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/core/congestion"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/core/facts"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// window bounds the bytes of this node's KV writes that are sent and not confirmed. It is as large as the network
// confirms within a target time. So a backlog waits at its writer, and not in a queue that other writers have to pass.
type window struct {
	flights []flight     // oldest first
	bytes   int          // its size while valid runs; otherwise that is windowFirst
	valid   effect.Timer // a size that is not used says nothing about the network (RFC 7661)

	open     bool // it has no limit
	trip     minTrip
	headroom headroom
	wall     func(member.Time) int64
}

// flight is a batch that is not confirmed yet.
type flight struct {
	broadcast uint64
	first     uint64 // number of its first write
	bytes     int    // 0 for a probe
	load      int    // the bytes of all flights when it was sent, with its own
	sent      member.Time
	arrived   bool // at some member
	end       effect.Timer
	streamed  []*facts.Entry // its writes, if it is too large for a datagram and has not arrived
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
	// A batch should be confirmed within targetQueue and targetTrips round trips. A large one takes several hops, and
	// each may have to open a connection.
	targetQueue = 250 * time.Millisecond
	targetTrips = 16
	// A small batch that no member has after so many targets is lost. A large one may take any time on a slow link.
	lostTargets = 8
	// A batch that takes narrowTargets shows a narrow link, whatever a train has said.
	narrowTargets = 4
	// graceMin is the least time for which a batch that most members have waits for the rest. It is far below
	// targetQueue, so that silent members alone do not shrink the window.
	graceMin = 25 * time.Millisecond
)

func (w *window) size(now member.Time) int {
	if w.open {
		return writesBytes
	}
	if w.valid.Running(now) {
		return max(w.bytes, w.headroom.size(now))
	}
	return max(w.first(), w.headroom.size(now))
}

// isWide reports whether the link has room to spare, so that a late batch is no reason to send less.
func (w *window) isWide(now member.Time) bool { return w.open || w.headroom.size(now) > 0 }

func (w *window) first() int {
	return windowFirst + int(min(w.trip.value, time.Second)*rateFirst/time.Second)
}

// target returns how long a batch may take.
func (w *window) target() time.Duration { return targetOf(w.trip.value) }

func targetOf(trip time.Duration) time.Duration { return targetQueue + targetTrips*trip }

// batchSize returns how large a batch may be. With two under way, the network is not idle while one is confirmed.
func (w *window) batchSize(now member.Time) int {
	size := w.size(now)
	if size <= datagramsMax && w.valid.Running(now) {
		return windowMin
	}
	return min(size/2, batchMax)
}

// admits reports whether a batch may be sent. A single large value leaves room for small writes.
func (w *window) admits(now member.Time, bytes int) bool {
	if len(w.flights) == 0 || w.open {
		return true
	}
	size, oldest := w.size(now), &w.flights[0]
	if now.Sub(oldest.sent) > w.target() && !oldest.arrived && !w.isWide(now) {
		size = windowMin
	}
	return w.load()+bytes <= max(size, oldest.bytes+size/2)
}

// takesWhole reports whether a backlog is a short burst after a rest. Its first write may have gone ahead.
func (w *window) takesWhole(now member.Time, bytes int) bool {
	return bytes <= burstMax && !w.valid.Running(now) && w.load() <= windowMin
}

func (w *window) load() (bytes int) {
	for i := range w.flights {
		bytes += w.flights[i].bytes
	}
	return bytes
}

func (w *window) onSent(now member.Time, f flight) {
	if f.bytes <= windowMin {
		f.end.Start(now, lostTargets*w.target())
	}
	f.sent, f.load = now, w.load()+f.bytes
	w.flights = append(w.flights, f)
}

// find returns the flight of a broadcast; nil if it has none.
func (w *window) find(broadcast uint64) *flight {
	if i := slices.IndexFunc(w.flights, func(f flight) bool { return f.broadcast == broadcast }); i >= 0 {
		return &w.flights[i]
	}
	return nil
}

// dropBatches forgets all flights but the probes, and reports whether there were any. Their time says nothing about the network.
func (w *window) dropBatches() bool {
	before := len(w.flights)
	w.flights = slices.DeleteFunc(w.flights, func(f flight) bool { return f.bytes > 0 })
	return len(w.flights) < before
}

// onReceipt ends a flight that all members have. Once some have it, the rest get a multiple of that time, so
// slow members do not hold up the writes for the others. It reports whether writes have arrived somewhere.
func (w *window) onReceipt(now member.Time, e *effect.Event) (progress bool) {
	f := w.find(e.Seq)
	if f == nil {
		return false
	}
	took := now.Sub(f.sent)
	if f.bytes == 0 && e.Count > 1 && !f.arrived {
		w.onProbe(took)
	}
	if f.arrived = e.Count > 1; f.arrived {
		f.streamed = nil
	}
	switch {
	case e.Done, e.Confirmed && 2*e.Count > e.Total: // only laggards are left
		f.end.Hasten(now)
	case 2*e.Count > e.Total:
		f.end.Hasten(now.Add(max(took, graceMin)))
	case f.arrived:
		f.end.Hasten(now.Add(max(4*took, 2*graceMin)))
	}
	progress = f.arrived && f.bytes > 0
	w.tick(now)
	return progress
}

func (w *window) onProbe(took time.Duration) {
	former := w.target()
	w.trip.onProbe(took)
	if w.target() > 4*former && w.bytes < w.first() { // it has shrunk for nothing
		w.valid.Stop()
	}
}

// checkHeadroom closes the headroom if the link is full, or a batch takes far too long for a wide one. Trains and probes can
// miss that: a token bucket lets them pass at once, and a full queue delays all of them alike.
func (w *window) checkHeadroom(now member.Time, control *congestion.Control) {
	isFull := control.State(now) == congestion.Congested || control.IsOverloaded(now)
	isLate := len(w.flights) > 0 && !w.flights[0].arrived && now.Sub(w.flights[0].sent) > narrowTargets*w.target()
	if w.headroom.bytes > 0 && (isFull || isLate) {
		w.headroom.bytes, w.headroom.test = 0, 0
	}
}

// overdueAt returns when the oldest batch of several chunks that no member has is overdue; never if there is none.
func (w *window) overdueAt() member.Time {
	for i := range w.flights {
		if f := &w.flights[i]; f.bytes > wire.ChunkSize && !f.arrived {
			return f.sent.Add(w.target())
		}
	}
	return member.Never
}

// deadline returns when tick has something to do.
func (w *window) deadline() member.Time {
	at := w.headroom.hold.Deadline()
	for i := range w.flights {
		at = min(at, w.flights[i].end.Deadline())
	}
	return at
}

// tick ends the flights whose time is over.
func (w *window) tick(now member.Time) {
	if w.headroom.hold.Due(now) {
		w.headroom.hold.Stop()
	}
	w.flights = slices.DeleteFunc(w.flights, func(f flight) bool {
		switch {
		case !f.end.Due(now):
			return false
		case f.bytes > 0:
			w.resize(f.end.Deadline(), &f)
		case !f.arrived: // this node may be alone
			w.trip = minTrip{value: w.trip.value, tested: w.trip.tested}
		}
		return true
	})
}

// resize adapts the window to the time that a flight has taken.
func (w *window) resize(now member.Time, f *flight) {
	size, took := w.size(now), max(now.Sub(f.sent), time.Microsecond)
	target := w.target()
	fits := int(min(int64(f.load)*int64(target)/int64(took), growthMax*int64(f.load), writesBytes))
	if 2*took > target && 2*f.load > size {
		w.trip.doubt(now, w.wall(now))
	}
	switch {
	case took > target && (f.load > windowMin || 2*f.load > size):
		size = max(min(size, fits), windowMin)
	case took <= target && fits >= size:
		size += int(int64(fits-size) * int64(f.bytes) / int64(f.load)) // one lucky flight counts only for its share
	default: // too little was under way to tell
		return
	}
	w.bytes = size
	w.valid.Start(now, windowValid)
}
