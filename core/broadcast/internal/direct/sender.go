package direct

import "github.com/hearsay-gossip/hearsay/member"

// Sender numbers the direct messages of this node, and bounds the memory that they take until they are acknowledged.
//
// A silent member must not block messages to other members. Each [Outbox] therefore has its own limits, and all outboxes
// together may hold several times as much. A message to several members counts once in that total.
type Sender struct {
	limits Limits
	last   uint64 // the number of the last message
	bytes  int    // of the messages under way
	freed  uint64
}

// Limits are the settings of a [Sender].
type Limits struct {
	Datagram     int // the largest payload of a datagram
	Count, Bytes int // of the messages in one outbox
}

// fullOutboxes bounds the bytes in flight to all members together, as a multiple of Limits.Bytes. A silent member
// keeps its share until the failure detector has declared it dead, which takes some seconds.
const fullOutboxes = 8

// NewSender returns a sender that has sent nothing.
func NewSender(limits Limits) Sender { return Sender{limits: limits} }

// Bytes returns the size of the messages that are under way.
func (s *Sender) Bytes() int { return s.bytes }

// Freed returns how many deliveries have finished, and so made room for others.
func (s *Sender) Freed() uint64 { return s.freed }

// NewMessage gives the next number to an encoded [wire.Content], which must not change afterwards.
func (s *Sender) NewMessage(epoch member.Epoch, content []byte) *Message {
	s.last++
	return &Message{epoch: epoch, seq: s.last, content: content, chunked: len(content)+Overhead > s.limits.Datagram}
}

// Admits reports whether there is room for another message of some size in an outbox.
func (s *Sender) Admits(o *Outbox, size int) bool {
	if s.bytes > 0 && s.bytes+size > fullOutboxes*s.limits.Bytes {
		return false
	}
	return o.Empty() || (o.count < s.limits.Count && o.bytes+size <= s.limits.Bytes)
}

// Start adds a delivery of the newest message to an outbox.
func (s *Sender) Start(o *Outbox, m *Message) {
	m.copies++
	if m.copies == 1 {
		s.bytes += m.Size()
	}
	o.add(&Delivery{Message: m})
}

// Finish removes a delivery from its outbox, whatever its outcome. The caller must recall any outstanding pieces.
func (s *Sender) Finish(o *Outbox, d *Delivery) {
	o.remove(d)
	d.copies--
	if d.copies == 0 {
		s.bytes -= d.Size()
	}
	s.freed++
}
