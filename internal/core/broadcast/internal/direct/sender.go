package direct

import "github.com/hearsay-gossip/hearsay/member"

// Sender numbers the direct messages of this node, and bounds the memory that they take until they are acknowledged.
//
// A silent member must not block messages to other members. Each [Outbox] therefore has its own limits, and all outboxes
// together may hold several times as much. A message to several members counts once in that total.
// Short and long messages are counted separately, so that neither kind can keep the other out.
type Sender struct {
	limits Limits
	last   uint64        // the number of the last message
	bytes  [classEnd]int // of the messages under way
	freed  uint64
}

// Limits are the settings of a [Sender].
type Limits struct {
	Datagram     int // the largest payload of a datagram
	Count, Bytes int // of the messages of one class in one outbox
}

// fullOutboxes bounds the bytes in flight to all members together, as a multiple of Limits.Bytes. A silent member
// keeps its share until the failure detector has declared it dead, which takes some seconds.
const fullOutboxes = 8

// NewSender returns a sender that has sent nothing.
func NewSender(limits Limits) Sender { return Sender{limits: limits} }

// Bytes returns the size of the messages that are under way.
func (s *Sender) Bytes() int { return s.bytes[short] + s.bytes[long] }

// Freed returns how many deliveries have finished, and so made room for others.
func (s *Sender) Freed() uint64 { return s.freed }

// NewMessage gives the next number to an encoded [wire.Content], which must not change afterwards. size is that of its payload.
func (s *Sender) NewMessage(epoch member.Epoch, content []byte, size int) *Message {
	s.last++
	return &Message{epoch: epoch, seq: s.last, content: content, class: classOf(size), chunked: len(content)+Overhead > s.limits.Datagram}
}

// Admits reports whether there is room for another payload of some size in an outbox.
func (s *Sender) Admits(o *Outbox, size int) bool {
	c := classOf(size)
	if s.bytes[c] >= fullOutboxes*s.limits.Bytes { // the size does not count, or smaller messages would always take the room first
		return false
	}
	if o.Empty() {
		return true
	}
	used := o.loads[c]
	return used.count == 0 || (used.count < s.limits.Count && used.bytes+size <= s.limits.Bytes)
}

// Start adds a delivery of the newest message to an outbox.
func (s *Sender) Start(o *Outbox, m *Message) {
	m.copies++
	if m.copies == 1 {
		s.bytes[m.class] += m.Size()
	}
	o.add(&Delivery{Message: m})
}

// Finish removes a delivery from its outbox, whatever its outcome. The caller must recall any outstanding pieces.
func (s *Sender) Finish(o *Outbox, d *Delivery) {
	o.remove(d)
	d.copies--
	if d.copies == 0 {
		s.bytes[d.class] -= d.Size()
	}
	s.freed++
}
