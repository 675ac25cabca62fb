package direct

import (
	"cmp"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// Outbox holds the deliveries to one member, and decides which piece is sent next.
//
// Each piece carries the floor, which is the number of the oldest unfinished delivery. The receiver forgets all earlier
// numbers, so no piece of a finished delivery may be sent again. The zero value is an empty outbox.
type Outbox struct {
	*deliveries // nil while the outbox is empty, which is the case for most members
}

type deliveries struct {
	open  []*Delivery // in the order of their numbers
	loads [classEnd]load

	// These deliveries may have more pieces to hand out.
	datagrams []*Delivery
	streamed  [classEnd][]*Delivery

	handed int // bytes that were handed out for the stream, and are not acknowledged
	lead   int // by how many of the latest bytes short messages are ahead of long ones; at most a chunk either way
}

// load is what the deliveries of one class take.
type load struct{ count, bytes int }

// Empty reports whether all deliveries have finished.
func (o *Outbox) Empty() bool { return o.deliveries == nil }

func (o *Outbox) add(d *Delivery) {
	if o.Empty() {
		o.deliveries = new(deliveries)
	}
	o.open = append(o.open, d)
	queue := o.queueOf(d)
	*queue = append(*queue, d)
	o.loads[d.class].count++
	o.loads[d.class].bytes += d.Size()
}

func (o *Outbox) queueOf(d *Delivery) *[]*Delivery {
	if d.chunked {
		return &o.streamed[d.class]
	}
	return &o.datagrams
}

func (o *Outbox) remove(d *Delivery) {
	d.over = true
	o.loads[d.class].count--
	o.loads[d.class].bytes -= d.Size()
	if d.chunked {
		o.handed -= (d.queued - d.acked) * d.pieceSize()
	}
	i := slices.Index(o.open, d)
	copy(o.open[1:], o.open[:i]) // it is usually among the first
	o.open[0] = nil
	o.open = o.open[1:]
	if len(o.open) == 0 {
		o.deliveries = nil
	}
}

// Oldest returns the first unfinished delivery. The outbox must not be empty.
func (o *Outbox) Oldest() *Delivery { return o.open[0] }

// Find returns the unfinished delivery with a [Message.Seq], or nil.
func (o *Outbox) Find(seq uint64) *Delivery {
	if o.Empty() {
		return nil
	}
	i, found := slices.BinarySearchFunc(o.open, seq, func(d *Delivery, seq uint64) int { return cmp.Compare(d.Seq(), seq) })
	if !found {
		return nil
	}
	return o.open[i]
}

// Waits reports whether there may be pieces that no send queue has yet.
func (o *Outbox) Waits() bool {
	return !o.Empty() && len(o.datagrams)+len(o.streamed[short])+len(o.streamed[long]) > 0
}

// Ready returns the delivery whose next piece may be sent on a lane now, or nil. The outbox must not be empty.
//
// For the stream, it hands out no more than the window can take, because a short message could not pass what waits in the
// send queue. While short and long messages both wait, each class gets half of the bytes.
func (o *Outbox) Ready(lane wire.Lane, window int) *Delivery {
	switch {
	case lane == wire.LaneSmall:
		return firstReady(&o.datagrams)
	case lane != wire.LaneBulk, o.handed >= window:
		return nil
	case o.lead > 0:
		return cmp.Or(firstReady(&o.streamed[long]), firstReady(&o.streamed[short]))
	}
	return cmp.Or(firstReady(&o.streamed[short]), firstReady(&o.streamed[long]))
}

// firstReady removes the deliveries from the front of a queue that have no more pieces. It returns the next one, unless
// that waits for its first ack.
func firstReady(queue *[]*Delivery) *Delivery {
	for len(*queue) > 0 {
		switch d := (*queue)[0]; {
		case d.over, d.queued == max(d.pieces(), d.acked+1): // see OnAck
			(*queue)[0] = nil
			*queue = (*queue)[1:]
		case d.queued >= chunksAsked && d.acked == 0:
			return nil
		default:
			return d
		}
	}
	return nil
}

// TakePiece hands out the next piece of a delivery that [Outbox.Ready] has returned. The result is the index of its chunk.
func (o *Outbox) TakePiece(d *Delivery) int {
	if size := d.pieceSize(); d.chunked {
		o.handed += size
		if d.class == short {
			o.lead = min(o.lead+size, wire.ChunkSize)
		} else {
			o.lead = max(o.lead-size, -wire.ChunkSize)
		}
	}
	d.queued++
	return (d.queued - 1) % d.pieces()
}

// Piece returns a piece of an unfinished delivery as it is sent. n is its number in the send queue.
func (o *Outbox) Piece(d *Delivery, chunk int, n wire.Number) wire.Direct {
	p := wire.Direct{Number: n, Epoch: d.epoch, Seq: d.seq, Floor: o.Oldest().seq, Body: d.content}
	if d.chunked {
		p.Chunked, p.Chunk, p.Size = true, chunk, d.Size()
		start := chunk * wire.ChunkSize
		p.Body = d.content[start:min(start+wire.ChunkSize, p.Size)]
	}
	return p
}

// Outcome is what an ack means for a delivery.
type Outcome uint8

// After any outcome but Pending, the caller must finish the delivery.
const (
	Pending   Outcome = iota // the ack decides nothing
	Delivered                // the member has the message
	Refused                  // the member will not accept the message
	Reused                   // the member has seen another message with this number
)

// OnAck takes the ack for a piece of a delivery.
//
// Acks for all chunks do not prove a delivery, because a receiver discards an incomplete message when it restarts or
// has waited too long. The last ack must therefore be ackDelivered. Otherwise the chunks are sent again from the
// start, one for each ack, until that ack arrives.
func (o *Outbox) OnAck(d *Delivery, kind wire.AckKind) Outcome {
	if d.over {
		return Pending
	}
	d.acked++
	if d.chunked {
		o.handed -= d.pieceSize()
	}
	switch {
	case kind == ackReused:
		return Reused
	case kind == wire.AckRefused:
		return Refused
	case d.acked < d.pieces():
	case kind == ackDelivered, d.pieces() == 1:
		return Delivered
	default:
		queue := o.queueOf(d)
		*queue = slices.Insert(*queue, 0, d)
	}
	return Pending
}
