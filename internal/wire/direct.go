package wire

import (
	"encoding/binary"
	"fmt"

	"github.com/hearsay-gossip/hearsay/member"
)

// DirectSeq is added to the numbers of messages to single members wherever they are reported
// together with the numbers of broadcasts, so that no two messages of one epoch have the same
// number. It is 2^52. Broadcasts never count that far, and the sum still fits into the 53 bits that
// JSON readers keep.
const DirectSeq = 1 << 52

// Direct carries a message to a single member, or one chunk of it.
type Direct struct {
	// Once: the message is sent only once. It is not acknowledged, has no Number, and is not cut
	// into chunks.
	Once   bool
	Number Number       // in [LaneSmall], or in [LaneBulk] for a chunk
	Epoch  member.Epoch // of the sender
	// Seq numbers the sender's messages to single members. It continues when the process begins
	// a new epoch.
	Seq uint64
	// Floor is the first message that is still on its way to this receiver. Earlier ones have
	// arrived or were given up.
	Floor uint64
	// Chunked: Body is one chunk of a content of Size bytes, which is cut every [ChunkSize]
	// bytes. Otherwise Body is a whole content.
	Chunked bool
	Chunk   int
	Size    int
	Body    []byte
}

const (
	directChunked = 1 << iota
	directOnce
)

// Type implements [Message].
func (*Direct) Type() Type { return TypeDirect }

// AppendBody implements [Message].
func (m *Direct) AppendBody(b []byte) []byte {
	b = append(b, flag(m.Chunked)*directChunked|flag(m.Once)*directOnce)
	if !m.Once {
		b = binary.BigEndian.AppendUint32(b, uint32(m.Number))
	}
	b = binary.AppendUvarint(b, uint64(m.Epoch))
	b = binary.AppendUvarint(b, m.Seq)
	if !m.Once {
		b = binary.AppendUvarint(b, m.Seq-m.Floor)
	}
	if m.Chunked {
		b = binary.AppendUvarint(b, uint64(m.Chunk))
		b = binary.AppendUvarint(b, uint64(m.Size))
	}
	return append(b, m.Body...)
}

// Decode reads a body, which the message then aliases; the error is a
// [*DecodeError].
func (m *Direct) Decode(body []byte) error {
	r := reader{b: body}
	flags := r.u8("direct flags")
	if flags > directOnce {
		r.fail("direct flags")
	}
	*m = Direct{Chunked: flags&directChunked != 0, Once: flags&directOnce != 0}
	if !m.Once {
		m.Number = Number(r.u32("direct number"))
	}
	m.Epoch = member.Epoch(r.uvarint("direct epoch"))
	if m.Seq = r.uvarint("direct seq"); r.err == nil && (m.Seq == 0 || m.Seq > DirectSeq) {
		r.fail("direct seq")
	}
	if !m.Once {
		behind := r.uvarint("direct floor")
		if r.err == nil && behind >= m.Seq {
			r.fail("direct floor")
		}
		m.Floor = m.Seq - behind
	}
	if m.Chunked {
		m.Chunk, m.Size, m.Body = r.chunk("direct chunk", "direct size")
		return r.done()
	}
	m.Body = r.rest()
	var c Content
	if r.directContent(&c); r.err != nil {
		return r.err
	}
	if c.Query || c.Ordered {
		r.off -= len(m.Body)
		r.fail("direct content")
	}
	return r.err
}

// Describe implements [Message].
func (m *Direct) Describe() string {
	s := fmt.Sprintf("direct %d.%d", m.Epoch, m.Seq)
	if m.Once {
		s += " once"
	} else {
		s += fmt.Sprintf(" number=%d floor=%d", m.Number, m.Floor)
	}
	return s + describeBody(m.Chunked, m.Chunk, m.Size, m.Body)
}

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
