package direct

import (
	"cmp"
	"slices"

	"github.com/hearsay-gossip/hearsay/wire"
)

// Outbox holds the deliveries to one member, and decides which piece is sent next.
//
// Each piece carries the floor, which is the number of the oldest unfinished delivery. The receiver forgets all earlier
// numbers, so no piece of a finished delivery may be sent again. The zero value is an empty outbox.
type Outbox struct {
	*deliveries // nil while the outbox is empty, which is the case for most members
}

type deliveries struct {
	open         []*Delivery               // in the order of their numbers; some may be over, but not the first
	waiting      [wire.LaneEnd][]*Delivery // for each lane, the deliveries that may have more pieces for it
	count, bytes int                       // of the deliveries that are not over
}

// Empty reports whether all deliveries have finished.
func (o *Outbox) Empty() bool { return o.deliveries == nil }

func (o *Outbox) add(d *Delivery) {
	if o.Empty() {
		o.deliveries = new(deliveries)
	}
	o.open = append(o.open, d)
	o.waiting[d.Lane()] = append(o.waiting[d.Lane()], d)
	o.count++
	o.bytes += d.Size()
}

func (o *Outbox) remove(d *Delivery) {
	d.over = true
	o.count--
	o.bytes -= d.Size()
	for len(o.open) > 0 && o.open[0].over {
		o.open[0] = nil
		o.open = o.open[1:]
	}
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
	if !found || o.open[i].over {
		return nil
	}
	return o.open[i]
}

// Waits reports whether there may be pieces that no send queue has yet.
func (o *Outbox) Waits() bool {
	return !o.Empty() && len(o.waiting[wire.LaneSmall])+len(o.waiting[wire.LaneBulk]) > 0
}

// Ready returns the delivery whose next piece may be sent on a lane now, or nil. The outbox must not be empty.
func (o *Outbox) Ready(lane wire.Lane) *Delivery {
	queue := &o.waiting[lane]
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
	d.acked++
	switch {
	case d.over:
	case kind == ackReused:
		return Reused
	case kind == wire.AckRefused:
		return Refused
	case d.acked < d.pieces():
	case kind == ackDelivered, d.pieces() == 1:
		return Delivered
	default:
		o.waiting[d.Lane()] = slices.Insert(o.waiting[d.Lane()], 0, d)
	}
	return Pending
}
