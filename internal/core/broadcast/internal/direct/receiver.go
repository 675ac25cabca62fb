package direct

import (
	"encoding/binary"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/drop"
	"github.com/hearsay-gossip/hearsay/internal/core/draw"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Receiver turns the pieces that arrive into messages. Senders retransmit, so it has to recognize duplicates.
//
// It returns each message at most once. It remembers a number until the sender's floor has passed that number, and
// rejects everything below the floor. When it runs out of room it withholds acks, and never evicts a number.
type Receiver struct {
	sizeMax  int // of one content
	roomSize int
	drops    *drop.Counts

	inboxes map[member.NodeID]*inbox
	room    *room // nil before the first inbox, since many nodes get no direct messages
}

// NewReceiver returns a receiver that refuses contents above sizeMax bytes, and lets messages of roomSize bytes together
// start at once. It counts what it discards in drops.
func NewReceiver(sizeMax, roomSize int, drops *drop.Counts) Receiver {
	return Receiver{sizeMax: sizeMax, roomSize: roomSize, drops: drops}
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

const (
	// takenMax bounds the numbers that one inbox remembers, at 16 B each. Many short messages may pass while a long one
	// keeps the floor down.
	takenMax = 1 << 16
	// partsMax bounds the incomplete messages of one member. The window of a sender holds at most half as many.
	partsMax = 64
)

// Take stores a message or a chunk, and returns the ack for it. If that completes a message, Take also returns the content,
// which the caller must deliver. If ok is false there is no room, and the caller must send no ack.
// The piece then comes again, from its sender or from [Receiver.Tick].
func (r *Receiver) Take(now member.Time, from member.NodeID, d *wire.Direct) (content []byte, ack wire.AckKind, ok bool) {
	box := r.inboxes[from]
	if box == nil || box.epoch < d.Epoch {
		if r.inboxes == nil {
			r.inboxes = make(map[member.NodeID]*inbox)
			r.room = &room{size: r.roomSize, due: member.Never, idleAt: member.Never}
		}
		r.Gone(from)
		box = &inbox{epoch: d.Epoch}
		r.inboxes[from] = box
	}
	if d.Epoch < box.epoch {
		r.drops[drop.OtherEpoch]++
		return nil, wire.AckRefused, true
	}
	r.raise(box, d.Floor)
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
	case len(box.taken) >= takenMax && d.Seq > box.floor: // only the message at the floor can raise it
		r.drops[drop.Window]++
		return nil, 0, false
	}
	if size > len(d.Body) {
		a, kind, ok := r.takePart(now, from, box, d)
		if !ok || kind == wire.AckRefused || !a.Complete() {
			return nil, kind, ok
		}
		r.room.remove(a)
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
func (r *Receiver) raise(box *inbox, floor uint64) {
	if floor <= box.floor {
		return
	}
	box.floor = floor
	i, _ := slices.BinarySearch(box.taken, floor)
	box.taken, box.sums = box.taken[i:], box.sums[i:]
	if len(box.taken) == 0 {
		box.taken, box.sums = nil, nil
	}
	r.room.discard(box.parts, func(a *assembly) bool { return a.seq < floor })
}

// takePart stores a chunk. It returns false if the chunk must not be acknowledged now.
func (r *Receiver) takePart(now member.Time, from member.NodeID, box *inbox, d *wire.Direct) (*assembly, wire.AckKind, bool) {
	i := slices.IndexFunc(box.parts, func(a *assembly) bool { return a.seq == d.Seq })
	if i < 0 {
		if len(box.parts) >= partsMax && d.Seq > box.floor {
			r.drops[drop.Window]++
			return nil, 0, false
		}
		r.room.enter(now, &assembly{from: from, box: box, seq: d.Seq, size: d.Size})
		i = len(box.parts) - 1
	}
	a := box.parts[i]
	if a.size != d.Size {
		r.drops[drop.Size]++
		return a, wire.AckRefused, true
	}
	a.cameAt = now
	if !a.isAdmitted() {
		r.room.park(a, d)
		return a, 0, false
	}
	a.Put(d.Chunk, d.Body)
	return a, wire.AckTaken, true
}

// Deadline returns when Tick has to be called.
func (r *Receiver) Deadline() member.Time {
	if r.room == nil {
		return member.Never
	}
	return min(r.room.idleAt, r.room.due)
}

// Tick drops unfinished messages of which no chunk has come for assemblyIdle, and calls resume with the chunks that
// have waited for room and have it now. The caller passes these to Take again. If a chunk has no body, the caller only
// acknowledges it as taken, and the sender repeats it after the last chunk; see [Outbox.OnAck].
func (r *Receiver) Tick(now member.Time, resume func(from member.NodeID, d *wire.Direct)) {
	if r.room != nil {
		r.room.expire(now)
		r.room.tick(now, resume)
	}
}

// Gone drops the unfinished messages of a member that is dead or has left.
func (r *Receiver) Gone(id member.NodeID) {
	if box := r.inboxes[id]; box != nil {
		r.room.discard(box.parts, func(*assembly) bool { return true })
	}
}

// Forget drops the inbox of a member that is no longer in the member table.
func (r *Receiver) Forget(id member.NodeID) {
	r.Gone(id)
	delete(r.inboxes, id)
}
