package direct

import (
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

const (
	// Overhead is the most that a [wire.Direct] adds to a whole content: 4 bytes of
	// envelope, then flags, number, epoch, seq and floor.
	Overhead = 4 + 1 + 4 + 10 + 8 + 8
	// chunksAsked is how many chunks are sent before the receiver has acknowledged the first,
	// since it may have no room, or refuse the size.
	chunksAsked = 8
	// ShortMax is the largest payload of a short message. Short and long messages have separate limits, and take turns on a stream.
	ShortMax = wire.ChunkSize
)

// class tells short messages from long ones.
type class uint8

const (
	short class = iota
	long
	classEnd
)

func classOf(payload int) class {
	if payload <= ShortMax {
		return short
	}
	return long
}

// Message is a message of this node to one or more individual members. All recipients share its content.
type Message struct {
	epoch   member.Epoch
	seq     uint64
	content []byte
	class   class
	chunked bool
	copies  int  // deliveries that are under way
	Unasked bool // the application has not sent the message, so the event for its end has no number

	// If receipt is set, the application gets these counts instead of the outcome of each delivery.
	receipt       bool
	reached, live int
}

// Seq returns the number under which the application knows the message.
func (m *Message) Seq() uint64 { return wire.DirectSeq + m.seq }

// Epoch returns the epoch in which this node made the message.
func (m *Message) Epoch() member.Epoch { return m.epoch }

// Size returns the size of the content.
func (m *Message) Size() int { return len(m.content) }

// Lane returns the send queue for the message, which is [wire.LaneBulk] if it does not fit into a datagram.
func (m *Message) Lane() wire.Lane {
	if m.chunked {
		return wire.LaneBulk
	}
	return wire.LaneSmall
}

// Once returns the whole message in the form that is not acknowledged.
func (m *Message) Once() wire.Direct {
	return wire.Direct{Once: true, Epoch: m.epoch, Seq: m.seq, Body: m.content}
}

// StartReceipt makes the message report its progress as a broadcast does. live counts the recipients and this node.
func (m *Message) StartReceipt(live int) { m.receipt, m.reached, m.live = true, 1, live }

// Receipt returns the event that says how many members the message has reached.
func (m *Message) Receipt() effect.Event {
	return effect.Event{Kind: effect.ReceiptUpdated, Epoch: m.epoch, Seq: m.Seq(), Count: m.reached, Total: m.live, Done: m.copies == 0}
}

// pieces returns the number of pieces in which the message is sent.
func (m *Message) pieces() int {
	if !m.chunked {
		return 1
	}
	return wire.Chunks(len(m.content))
}

// pieceSize returns the mean size of the pieces.
func (m *Message) pieceSize() int { return m.Size() / m.pieces() }

// Delivery is a message on its way to one member. Each piece that it hands out is acknowledged at most once, so acked <= queued.
type Delivery struct {
	*Message
	queued int // pieces that were given to a send queue, including chunks that were sent again after their acks
	acked  int
	over   bool // acknowledged, refused or given up
}

// MayTakeRoom reports whether the receiver may hold a part of the message.
func (d *Delivery) MayTakeRoom() bool { return d.pieces() > 1 && d.queued > 0 }

// Outstanding reports whether pieces were handed out and are not acknowledged.
func (d *Delivery) Outstanding() bool { return d.acked < d.queued }

// Conclude counts the outcome of a finished delivery, and returns the event for the application. reason is empty if the
// message has arrived.
func (d *Delivery) Conclude(to member.NodeID, reason string) effect.Event {
	if d.Unasked {
		return effect.Event{Kind: effect.SendEnded, ID: to}
	}
	if !d.receipt {
		return effect.Event{Kind: effect.SendEnded, ID: to, Epoch: d.epoch, Seq: d.Seq(), Reason: reason, Done: reason == ""}
	}
	if reason == "" {
		d.reached++
	}
	return d.Receipt()
}
