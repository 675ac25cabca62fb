package wire

import (
	"encoding/binary"
	"fmt"
)

// Detour begins a frame whose other messages are the payload of a datagram. The sender uses a
// stream because its datagrams get no answer.
type Detour struct{}

// Type implements [Message].
func (*Detour) Type() Type { return TypeDetour }

// AppendBody implements [Message].
func (*Detour) AppendBody(b []byte) []byte { return b }

// Decode reads a body, which is empty; the error is a [*DecodeError].
func (*Detour) Decode(body []byte) error {
	r := reader{b: body}
	return r.done()
}

// Describe implements [Message].
func (*Detour) Describe() string { return "detour" }

// Fragment is a part of a frame, in a datagram of its own. The sender uses datagrams because its
// streams do not work. The fragments of one tunnel are delivered in order.
type Fragment struct {
	Tunnel uint32 // random; another one replaces it, as a new connection would
	Seq    uint64 // from 0 in each tunnel
	Last   bool   // of its frame
	Data   []byte
}

// FragmentOverhead is the most that a [Fragment] adds to its data, with the envelope.
const FragmentOverhead = 3 + 4 + binary.MaxVarintLen64 + 1

// Type implements [Message].
func (*Fragment) Type() Type { return TypeFragment }

// AppendBody implements [Message].
func (m *Fragment) AppendBody(b []byte) []byte {
	b = binary.AppendUvarint(binary.BigEndian.AppendUint32(b, m.Tunnel), m.Seq)
	return append(append(b, flag(m.Last)), m.Data...)
}

// Decode reads a body; the error is a [*DecodeError].
func (m *Fragment) Decode(body []byte) error {
	r := reader{b: body}
	m.Tunnel, m.Seq, m.Last = r.u32("fragment tunnel"), r.uvarint("fragment seq"), r.flag("fragment last")
	m.Data = r.take(len(body)-r.off, "fragment data")
	return r.done()
}

// Describe implements [Message].
func (m *Fragment) Describe() string {
	text := fmt.Sprintf("fragment %d of %d bytes", m.Seq, len(m.Data))
	return text + when(m.Last, ", last")
}

// FragmentAck says which fragments of a tunnel have arrived.
type FragmentAck struct {
	Tunnel uint32
	Next   uint64 // all before this one
	Beyond uint64 // bit i is set if Next+i has arrived
}

// Type implements [Message].
func (*FragmentAck) Type() Type { return TypeFragmentAck }

// AppendBody implements [Message].
func (m *FragmentAck) AppendBody(b []byte) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(binary.BigEndian.AppendUint32(b, m.Tunnel), m.Next), m.Beyond)
}

// Decode reads a body; the error is a [*DecodeError].
func (m *FragmentAck) Decode(body []byte) error {
	r := reader{b: body}
	m.Tunnel, m.Next, m.Beyond = r.u32("fragment-ack tunnel"), r.uvarint("fragment-ack next"), r.uvarint("fragment-ack beyond")
	return r.done()
}

// Describe implements [Message].
func (m *FragmentAck) Describe() string {
	return fmt.Sprintf("fragment-ack before %d, beyond %b", m.Next, m.Beyond)
}

// Padding makes a datagram larger, to test whether a path carries large packets.
type Padding struct{ Filler []byte }

// Type implements [Message].
func (*Padding) Type() Type { return TypePadding }

// AppendBody implements [Message].
func (m *Padding) AppendBody(b []byte) []byte { return append(b, m.Filler...) }

// Decode reads a body. Any is valid.
func (m *Padding) Decode(body []byte) error {
	m.Filler = body
	return nil
}

// Describe implements [Message].
func (m *Padding) Describe() string { return fmt.Sprintf("padding of %d bytes", len(m.Filler)) }
