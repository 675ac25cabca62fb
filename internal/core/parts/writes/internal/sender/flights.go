package sender

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// flights is the batches that occupy the send window, oldest first. If a batch stayed until every member had it, one
// slow member would hold up the writes for all others. The faster members therefore set the pace: once some members
// have a batch, the rest get a multiple of the time that this took.
//
// Invariant: a flight that has arrived at some member has an end, and that end never moves to a later time.
type flights []flight

// flight is a batch that was sent and is not fully acknowledged.
type flight struct {
	broadcast uint64
	first     uint64 // the number of its first write
	bytes     int    // 0 for the probe of a drain
	load      int    // the bytes of all flights when it was sent, including its own
	sent      member.Time
	arrived   bool           // at some other member
	end       effect.Timer   // when it leaves the window
	streamed  []*facts.Entry // its writes, if it is too large for a datagram and has not arrived
}

const (
	// lostTargets is the number of target delivery times after which a small batch that no member has counts as lost.
	// A large batch may take any time on a slow link.
	lostTargets = 8
	// graceMin is the least time for which a batch that most members have waits for the rest. It is far below
	// targetQueue, so that silent members alone do not shrink the window.
	graceMin = 25 * time.Millisecond
	// lateGrace is how long a late batch stays in the window after its first acknowledgment, while its copies travel to
	// the other members.
	lateGrace = time.Second
)

// add appends a batch that was just sent, and should be delivered within target.
func (fs *flights) add(now member.Time, f flight, target time.Duration) {
	if f.bytes <= windowMin {
		f.end.Start(now, lostTargets*target)
	}
	f.sent = now
	f.load = fs.load() + f.bytes
	*fs = append(*fs, f)
}

// load returns the bytes in flight.
func (fs flights) load() (bytes int) {
	for i := range fs {
		bytes += fs[i].bytes
	}
	return bytes
}

// find returns the flight of a broadcast, or nil.
func (fs flights) find(broadcast uint64) *flight {
	if i := slices.IndexFunc(fs, func(f flight) bool { return f.broadcast == broadcast }); i >= 0 {
		return &fs[i]
	}
	return nil
}

// onReceipt sets the end of the flight according to how many members have it. The count includes this node.
func (f *flight) onReceipt(now member.Time, e *effect.Event) {
	f.arrived = e.Count > 1
	if f.arrived {
		f.streamed = nil
	}
	switch took := now.Sub(f.sent); {
	case e.Done, e.Confirmed && 2*e.Count > e.Total: // only laggards are left
		f.end.Hasten(now)
	case 2*e.Count > e.Total:
		f.end.Hasten(now.Add(max(took, graceMin)))
	case f.arrived:
		f.end.Hasten(now.Add(max(4*took, 2*graceMin)))
	}
}

// isMissingAfter reports whether the flight has reached no member for longer than d.
func (f *flight) isMissingAfter(now member.Time, d time.Duration) bool {
	return !f.arrived && now.Sub(f.sent) > d
}

// onAck takes one member's acknowledgment, and reports whether it proves that the member has a whole batch of writes.
// A batch that arrives after [Retention] is applied but counts in no receipt, so its acknowledgment has to end the flight.
func (fs flights) onAck(now member.Time, broadcast uint64, fresh bool) (progress bool) {
	f := fs.find(broadcast)
	if f == nil || f.bytes == 0 || f.bytes > wire.ChunkSize {
		return false
	}
	if !fresh && !f.arrived && now.Sub(f.sent) >= Retention {
		f.end.Hasten(now.Add(lateGrace))
	}
	return true
}

// overdueAt returns when the oldest batch of several chunks that no member has is overdue, or [member.Never].
func (fs flights) overdueAt(target time.Duration) member.Time {
	for i := range fs {
		if f := &fs[i]; f.bytes > wire.ChunkSize && !f.arrived {
			return f.sent.Add(target)
		}
	}
	return member.Never
}

// deadline returns when the next flight ends.
func (fs flights) deadline() member.Time {
	at := member.Never
	for i := range fs {
		at = min(at, fs[i].end.Deadline())
	}
	return at
}

// streamed returns the writes that may still be waiting for a TCP connection, in a new slice.
func (fs flights) streamed() (entries []*facts.Entry) {
	for i := range fs {
		entries = append(entries, fs[i].streamed...)
	}
	return entries
}

// dropAll forgets all flights, without any effect on the size of the window.
func (fs *flights) dropAll() {
	clear(*fs)
	*fs = (*fs)[:0]
}

// dropBatches is like dropAll, but keeps the probes. It reports whether it dropped anything.
func (fs *flights) dropBatches() bool {
	before := len(*fs)
	*fs = slices.DeleteFunc(*fs, func(f flight) bool { return f.bytes > 0 })
	return len(*fs) < before
}
