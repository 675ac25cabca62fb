package wire

import (
	"encoding/binary"
	"fmt"

	"github.com/hearsay-gossip/hearsay/member"
)

// Answer goes from a member straight to the one that has sent a query. It has a payload, or only
// confirms that the sender has got the query. It has a number in one of the lanes of the link,
// and is repeated until it is acknowledged.
type Answer struct {
	Number Number
	Lane   Lane
	Epoch  member.Epoch // of the member that asked
	Seq    uint64       // of the query
	Index  uint64       // number of this answer among those of the sender, from 1; 0: it only confirms the query
	// Payload is empty for index 0.
	Payload []byte
}

// Type implements [Message].
func (*Answer) Type() Type { return TypeAnswer }

// AppendBody implements [Message].
func (m *Answer) AppendBody(b []byte) []byte {
	b = append(b, byte(m.Lane))
	b = binary.BigEndian.AppendUint32(b, uint32(m.Number))
	b = binary.AppendUvarint(b, uint64(m.Epoch))
	b = binary.AppendUvarint(b, m.Seq)
	b = binary.AppendUvarint(b, m.Index)
	return append(b, m.Payload...)
}

// Decode reads a body, which the message then aliases; the error is a
// [*DecodeError].
func (m *Answer) Decode(body []byte) error {
	r := reader{b: body}
	m.Lane = r.lane("answer lane")
	m.Number = Number(r.u32("answer number"))
	m.Epoch = member.Epoch(r.uvarint("answer epoch"))
	m.Seq = r.seq("answer seq")
	m.Index = r.uvarint("answer index")
	m.Payload = nil
	if m.Index > 0 {
		m.Payload = r.take(len(body)-r.off, "answer payload")
	}
	return r.done()
}

// Describe implements [Message].
func (m *Answer) Describe() string {
	if m.Index == 0 {
		return fmt.Sprintf("answer number=%d %d.%d asked", m.Number, m.Epoch, m.Seq)
	}
	return fmt.Sprintf("answer number=%d %d.%d #%d %q", m.Number, m.Epoch, m.Seq, m.Index, m.Payload)
}
