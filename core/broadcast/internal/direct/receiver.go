package direct

import (
	"encoding/binary"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/core/broadcast/internal/drop"
	"github.com/hearsay-gossip/hearsay/core/broadcast/internal/reassembly"
	"github.com/hearsay-gossip/hearsay/core/draw"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// Receiver turns the pieces that arrive into messages. Senders retransmit, so it has to recognize duplicates.
//
// It returns each message at most once. It remembers a number until the sender's floor has passed that number, and
// rejects everything below the floor. When it runs out of room it withholds acks, and never evicts a number.
type Receiver struct {
	sizeMax    int // of one content
	partialMax int // bytes of all incomplete messages together
	drops      *drop.Counts

	inboxes map[member.NodeID]*inbox
	idleAt  member.Time // when the first incomplete message may have to be dropped
}

// NewReceiver returns a receiver that refuses contents above sizeMax bytes, and holds up to partialMax bytes of
// incomplete messages. It counts what it discards in drops.
func NewReceiver(sizeMax, partialMax int, drops *drop.Counts) Receiver {
	return Receiver{sizeMax: sizeMax, partialMax: partialMax, drops: drops, idleAt: member.Never}
}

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
	reassembly.Buffer
	seq    uint64
	cameAt member.Time // when the last chunk came
}

const (
	// takenMax bounds the numbers that one inbox remembers. With the default
	// limits, a sender has at most half as many messages under way.
	takenMax = 2048
	// assemblyIdle is how long an unfinished message is kept after its last chunk. A sender that
	// continues later has to send the discarded chunks again.
	assemblyIdle = 30 * time.Second
)

// Take stores a message or a chunk, and returns the ack for it. If that completes a message, Take also returns the content,
// which the caller must deliver. If ok is false there is no room, and the caller must send no ack, so that the sender tries again.
func (r *Receiver) Take(now member.Time, from member.NodeID, d *wire.Direct) (content []byte, ack wire.AckKind, ok bool) {
	box := r.inboxes[from]
	if box == nil || box.epoch < d.Epoch {
		if r.inboxes == nil {
			r.inboxes = make(map[member.NodeID]*inbox)
		}
		box = &inbox{epoch: d.Epoch}
		r.inboxes[from] = box
	}
	if d.Epoch < box.epoch {
		r.drops[drop.OtherEpoch]++
		return nil, wire.AckRefused, true
	}
	box.raise(d.Floor)
	i, taken := slices.BinarySearch(box.taken, d.Seq)
	size := len(d.Body)
	if d.Chunked {
		size = d.Size
	}
	switch {
	case d.Seq < box.floor, taken && d.Chunk == 0 && box.sums[i] != sumOf(size, d.Body):
		return nil, ackReused, true
	case taken:
		return nil, ackDelivered, true
	case size > r.sizeMax:
		r.drops[drop.Size]++
		return nil, wire.AckRefused, true
	case len(box.taken) >= takenMax:
		r.drops[drop.Window]++
		return nil, 0, false
	}
	if d.Chunked {
		a, kind, ok := r.takePart(now, box, d)
		if !ok || !a.Complete() {
			return nil, kind, ok
		}
		box.parts = slices.DeleteFunc(box.parts, func(other *assembly) bool { return other == a })
		content = a.Content()
	} else {
		content = slices.Clone(d.Body)
	}
	box.taken = slices.Insert(box.taken, i, d.Seq)
	box.sums = slices.Insert(box.sums, i, sumOf(size, content))
	if size > len(d.Body) {
		return content, ackDelivered, true
	}
	return content, wire.AckTaken, true
}

// ackDelivered answers the chunk that completes a message of several chunks, and any piece of a message that was delivered
// before. It never answers a chunk of an incomplete message. Directs have no other use for this kind.
const ackDelivered = wire.AckDuplicate

// ackReused answers a direct whose number the sender has finished with, or has given to another message. A sender that still
// waits for this ack was rolled back. Directs have no other use for this kind.
const ackReused = wire.AckCounted

// sumOf returns a hash of the size and the first chunk of a content.
func sumOf(size int, content []byte) uint64 {
	sum := uint64(size)
	for part := range slices.Chunk(content[:min(len(content), wire.ChunkSize)], 8) {
		var word [8]byte
		copy(word[:], part)
		sum = draw.Mix((sum ^ binary.LittleEndian.Uint64(word[:])) + 0x9e3779b97f4a7c15) // one step of SplitMix64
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
func (r *Receiver) takePart(now member.Time, box *inbox, d *wire.Direct) (*assembly, wire.AckKind, bool) {
	i := slices.IndexFunc(box.parts, func(a *assembly) bool { return a.seq == d.Seq })
	if i < 0 {
		if !r.fits(d.Size) {
			r.drops[drop.Window]++
			return nil, 0, false
		}
		box.parts = append(box.parts, &assembly{seq: d.Seq, Buffer: reassembly.New(d.Size)})
		i = len(box.parts) - 1
		r.idleAt = min(r.idleAt, now.Add(assemblyIdle))
	}
	a := box.parts[i]
	if len(a.Content()) != d.Size {
		r.drops[drop.Size]++
		return a, wire.AckRefused, true
	}
	a.cameAt = now
	a.Put(d.Chunk, d.Body)
	return a, wire.AckTaken, true
}

// fits reports whether there is room for one more unfinished message.
func (r *Receiver) fits(size int) bool {
	coming := 0
	for _, box := range r.inboxes { //purity:ok the sum does not depend on the order
		for _, a := range box.parts {
			coming += len(a.Content())
		}
	}
	return coming == 0 || coming+size <= r.partialMax
}

// Deadline returns when Tick has to be called.
func (r *Receiver) Deadline() member.Time { return r.idleAt }

// Tick drops unfinished messages of which no chunk has come for assemblyIdle.
func (r *Receiver) Tick(now member.Time) {
	if now < r.idleAt {
		return
	}
	r.idleAt = member.Never
	for _, box := range r.inboxes { //purity:ok each is looked at by itself
		box.parts = slices.DeleteFunc(box.parts, func(a *assembly) bool { return now.Sub(a.cameAt) >= assemblyIdle })
		for _, a := range box.parts {
			r.idleAt = min(r.idleAt, a.cameAt.Add(assemblyIdle))
		}
	}
}

// Forget drops the inbox of a member that is no longer in the member table.
func (r *Receiver) Forget(id member.NodeID) { delete(r.inboxes, id) }
