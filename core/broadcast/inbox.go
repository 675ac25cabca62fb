package broadcast

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// inbox remembers which messages one member has sent to this node alone, in the member's present
// epoch, so that none is delivered twice.
type inbox struct {
	epoch member.Epoch
	floor uint64      // the sender has finished with all earlier messages
	taken []uint64    // numbers from floor on that were delivered, in ascending order
	sums  []uint64    // for each of them; see sumOf
	parts []*assembly // messages of which chunks are missing
}

// assembly is a message that comes in chunks and is not complete yet.
type assembly struct {
	chunks
	seq    uint64
	cameAt member.Time // when the last chunk came
}

const (
	// takenMax bounds the numbers that one inbox remembers. With the default
	// [Limits.InFlight], a sender has at most half as many messages under way.
	takenMax = 2048
	// assemblyIdle is how long an unfinished message is kept after its last chunk. A sender that
	// has not given up repeats chunks much sooner.
	assemblyIdle = 30 * time.Second
)

// onDirect takes a message, or a chunk of one, that a member has sent to this node alone. The
// sender repeats it until it is acknowledged.
func (ds *directs) onDirect(now member.Time, l *link, d *wire.Direct) {
	if _, known := ds.epochOf(l.peer.ID); !known {
		ds.stranger = l.peer.ID
		return
	}
	if d.Once {
		ds.stats.DirectReceived++
		ds.deliver(l.peer.ID, d.Epoch, d.Seq, 1, slices.Clone(d.Body))
		return
	}
	if kind, ok := ds.take(now, l.peer.ID, d); ok {
		l.received(directOverhead + len(d.Body))
		ds.links.ack(l, laneFor(d.Chunked), d.Number, kind)
	}
}

// take stores a message or a chunk, and delivers the message if it is complete. It returns what
// to answer; false means that there is no room, and the sender should try again.
func (ds *directs) take(now member.Time, from member.NodeID, d *wire.Direct) (wire.AckKind, bool) {
	box := ds.inboxes[from]
	if box == nil || box.epoch < d.Epoch {
		if ds.inboxes == nil {
			ds.inboxes = make(map[member.NodeID]*inbox)
		}
		box = &inbox{epoch: d.Epoch}
		ds.inboxes[from] = box
	}
	if d.Epoch < box.epoch {
		ds.drops[dropOtherEpoch]++
		return wire.AckRefused, true
	}
	box.raise(d.Floor)
	i, taken := slices.BinarySearch(box.taken, d.Seq)
	size := len(d.Body)
	if d.Chunked {
		size = d.Size
	}
	switch {
	case d.Seq < box.floor, taken && d.Chunk == 0 && box.sums[i] != sumOf(size, d.Body):
		return ackReused, true
	case taken:
		return wire.AckDuplicate, true
	case size > ds.cfg.Limits.MessageSize+contentOverhead:
		ds.drops[dropSize]++
		return wire.AckRefused, true
	case len(box.taken) >= takenMax:
		ds.drops[dropWindow]++
		return 0, false
	}
	content := d.Body
	if d.Chunked {
		a, kind, ok := ds.takePart(now, box, d)
		if !ok || a.left > 0 {
			return kind, ok
		}
		box.parts = without(box.parts, a)
		content = a.content
	} else {
		content = slices.Clone(content)
	}
	box.taken = slices.Insert(box.taken, i, d.Seq)
	box.sums = slices.Insert(box.sums, i, sumOf(size, content))
	ds.stats.DirectReceived++
	ds.deliver(from, d.Epoch, d.Seq, 1, content)
	return wire.AckTaken, true
}

// ackReused answers a direct whose number the sender has finished with, or has given to another message. A sender that still
// waits for this ack was rolled back. Directs have no other use for this kind, and earlier releases treat it like a duplicate.
const ackReused = wire.AckCounted

// sumOf returns a hash of the size and the first chunk of a content.
func sumOf(size int, content []byte) uint64 {
	sum := uint64(size)
	for part := range slices.Chunk(content[:min(len(content), wire.ChunkSize)], 8) {
		var word [8]byte
		copy(word[:], part)
		sum = scramble(sum ^ binary.LittleEndian.Uint64(word[:]))
	}
	return sum
}

// raise sets a higher floor, and forgets everything below it.
func (box *inbox) raise(floor uint64) {
	if floor <= box.floor {
		return
	}
	box.floor = floor
	i, _ := slices.BinarySearch(box.taken, floor)
	box.taken, box.sums = box.taken[i:], box.sums[i:]
	if len(box.taken) == 0 {
		box.taken, box.sums = nil, nil
	}
	box.parts = slices.DeleteFunc(box.parts, func(a *assembly) bool { return a.seq < floor })
}

// takePart stores a chunk. It returns false if there is no room for the whole message.
func (ds *directs) takePart(now member.Time, box *inbox, d *wire.Direct) (*assembly, wire.AckKind, bool) {
	i := slices.IndexFunc(box.parts, func(a *assembly) bool { return a.seq == d.Seq })
	if i < 0 {
		if !ds.fits(d.Size) {
			ds.drops[dropWindow]++
			return nil, 0, false
		}
		box.parts = append(box.parts, &assembly{seq: d.Seq, chunks: newChunks(d.Size)})
		i = len(box.parts) - 1
		ds.idleAt = min(ds.idleAt, now.Add(assemblyIdle))
	}
	a := box.parts[i]
	if len(a.content) != d.Size {
		ds.drops[dropSize]++
		return a, wire.AckRefused, true
	}
	a.cameAt = now
	if !a.put(d.Chunk, d.Body) {
		return a, wire.AckDuplicate, true
	}
	return a, wire.AckTaken, true
}

// fits reports whether there is room for one more unfinished message. All of them together may
// take as many bytes as the window of broadcasts.
func (ds *directs) fits(size int) bool {
	coming := 0
	for _, box := range ds.inboxes { //purity:ok the sum does not depend on the order
		for _, a := range box.parts {
			coming += len(a.content)
		}
	}
	return coming == 0 || coming+size <= ds.cfg.Limits.WindowBytes+contentOverhead
}

// tick drops unfinished messages of which no chunk has come for assemblyIdle.
func (ds *directs) tick(now member.Time) {
	if now < ds.idleAt {
		return
	}
	ds.idleAt = member.Never
	for _, box := range ds.inboxes { //purity:ok each is looked at by itself
		box.parts = slices.DeleteFunc(box.parts, func(a *assembly) bool { return now.Sub(a.cameAt) >= assemblyIdle })
		for _, a := range box.parts {
			ds.idleAt = min(ds.idleAt, a.cameAt.Add(assemblyIdle))
		}
	}
}

// deliver reports a message that was sent to this node alone, if its filter does
// not leave this node out.
func (ds *directs) deliver(from member.NodeID, epoch member.Epoch, seq uint64, hops uint8, content []byte) {
	var c wire.Content
	if c.Decode(content) != nil || c.Query { // the chunks make no valid message
		ds.drops[dropContent]++
		return
	}
	if f := c.Filter(); c.Filtered() && !ds.Matches(&f) {
		return
	}
	ds.cfg.Out.Report(effect.Event{
		Kind: effect.MessageReceived, ID: from, Epoch: epoch, Seq: wire.DirectSeq + seq, Key: ds.topics.name(c.Topic), Value: c.Payload, Hops: hops,
		Direct: !c.Filtered(),
	})
}

// forget is [Machine.Forget].
func (ds *directs) forget(id member.NodeID) { delete(ds.inboxes, id) }
