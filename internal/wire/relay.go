package wire

import (
	"encoding/binary"
	"fmt"
	"time"
)

// Span is the members whose places are in the interval (After, To]. The place of a member is the
// first 8 bytes of its ID, big endian, and 0 follows the highest place. If both bounds are equal,
// the span is all members.
type Span struct {
	After, To uint64
	// Zone, unless it is 0, leaves out the members of other zones.
	Zone Zone
}

// Zone stands for the name of a zone.
type Zone uint32

// ZoneOf returns the FNV-1a hash of a name, with its lowest bit set. Zones with the same one are taken for one.
func ZoneOf(name string) Zone {
	h := Zone(2166136261)
	for i := range len(name) {
		h = (h ^ Zone(name[i])) * 16777619
	}
	return h | 1
}

// Number counts what is sent in one lane of a link, from a random start. Acks and reports refer
// to it.
type Number uint32

// Relay carries a broadcast, or a chunk of one. It is for the receiver alone, or the receiver is a
// delegate, which passes it on to all members of a span and reports how many it has reached.
type Relay struct {
	Dot
	// Repair: the relay answers a pull. It has no Number and is not acknowledged.
	Repair bool
	Number Number
	Hops   uint8         // how many times the broadcast was passed on
	Age    time.Duration // since it was published, whole milliseconds on the wire
	// Delegate: the receiver passes the broadcast on to the members of Span.
	Delegate bool
	Span     Span
	// Notice: Body lacks the payload, since the filter names another zone than the receiver's.
	Notice bool
	// Chunked: Body is one chunk of a content of Size bytes, which is cut every [ChunkSize]
	// bytes. Otherwise Body is a whole content.
	Chunked bool
	Chunk   int
	Size    int
	Body    []byte
}

const (
	relayDelegate = 1 << iota
	relayChunked
	relayRepair
	relayZone
	relayNotice
)

// ageMaxMillis bounds the age on the wire. An hour is longer than any payload is kept.
const ageMaxMillis = 3_600_000

// Chunks returns the number of chunks into which a content is cut.
func Chunks(size int) int { return (size + ChunkSize - 1) / ChunkSize }

// Type implements [Message].
func (*Relay) Type() Type { return TypeRelay }

// AppendBody implements [Message].
func (m *Relay) AppendBody(b []byte) []byte {
	zoned := m.Delegate && m.Span.Zone != 0
	b = append(b, flag(m.Delegate)*relayDelegate|flag(m.Chunked)*relayChunked|flag(m.Repair)*relayRepair|
		flag(zoned)*relayZone|flag(m.Notice)*relayNotice)
	if !m.Repair {
		b = binary.BigEndian.AppendUint32(b, uint32(m.Number))
	}
	b = m.Dot.append(b)
	b = append(b, m.Hops)
	b = binary.AppendUvarint(b, uint64(min(max(m.Age/time.Millisecond, 0), ageMaxMillis)))
	if m.Delegate {
		b = binary.BigEndian.AppendUint64(b, m.Span.After)
		b = binary.BigEndian.AppendUint64(b, m.Span.To)
	}
	if zoned {
		b = binary.BigEndian.AppendUint32(b, uint32(m.Span.Zone))
	}
	if m.Chunked {
		b = binary.AppendUvarint(b, uint64(m.Chunk))
		b = binary.AppendUvarint(b, uint64(m.Size))
	}
	return append(b, m.Body...)
}

// Decode reads a body, which the relay then aliases; the error is a
// [*DecodeError].
func (m *Relay) Decode(body []byte) error {
	r := reader{b: body}
	flags := r.u8("relay flags")
	*m = Relay{Delegate: flags&relayDelegate != 0, Chunked: flags&relayChunked != 0, Repair: flags&relayRepair != 0, Notice: flags&relayNotice != 0}
	if flags >= relayNotice<<1 || (m.Repair && m.Delegate) || (m.Notice && m.Chunked) {
		r.fail("relay flags")
	}
	if !m.Repair {
		m.Number = Number(r.u32("relay number"))
	}
	r.dot(&m.Dot, "relay broadcast")
	m.Hops = r.u8("relay hops")
	m.Age = time.Duration(r.length(ageMaxMillis, "relay age")) * time.Millisecond
	if m.Delegate {
		m.Span = Span{After: r.u64("relay span"), To: r.u64("relay span")}
	}
	if flags&relayZone != 0 {
		m.Span.Zone = Zone(r.u32("relay zone"))
		if !m.Delegate || m.Span.Zone == 0 {
			r.fail("relay zone")
		}
	}
	if m.Chunked {
		m.Chunk, m.Size, m.Body = r.chunk("relay chunk", "relay size")
	} else {
		m.Body = r.rest()
		r.content(new(Content))
	}
	return r.done()
}

// Describe implements [Message].
func (m *Relay) Describe() string {
	s := "relay " + m.Dot.String()
	if m.Repair {
		s += " repair"
	} else {
		s += fmt.Sprintf(" number=%d", m.Number)
	}
	s += fmt.Sprintf(" hops=%d", m.Hops)
	s += when(m.Delegate, " span=%08x..%08x", m.Span.After>>32, m.Span.To>>32)
	s += when(m.Delegate && m.Span.Zone != 0, " zone=%08x", m.Span.Zone)
	s += when(m.Notice, " notice")
	return s + describeBody(m.Chunked, m.Chunk, m.Size, m.Body)
}
