package wire

import (
	"encoding/binary"
	"math/bits"
)

// Type says what a message is. The numbers are sent over the network, and are never used again
// for something else.
type Type uint8

// The messages.
const (
	TypePing Type = iota + 1
	TypeAck
	TypePingReq
	TypeNack
	TypeRecord
	TypeAccuse
	TypeMetaWrite
	TypeAdvert
	TypeDelta
	TypeDigest
	TypeEntries
	TypeWant
	TypeJoin
	TypeJoinAck
	TypeLeave
	TypeLeaveAck
	TypeRelay
	TypeRelayAck
	TypeReport
	TypeHeard
	TypePull
	TypeAnswer
	TypeHeardRoot
	TypeCoordinate
	TypeFactWrite
	TypeRoots
	TypeVector
	TypeRange
	TypeSketchWant
	TypeSketch
	TypeDots
	TypeRound
	TypeOpinion
	TypeWriteBroadcasts
	TypeSlices
	TypeGist
	TypeClock
	TypeRefusal
	TypeDirect
	TypeLate
	TypeObserved
	TypeRejection
	TypeFlow
	TypeDetour
	TypeFragment
	TypeFragmentAck
	TypePadding
	TypeContext
	TypeEcho
	TypeUnsure
	TypePublished
	TypeState
	TypeReferral
	typeEnd
)

var typeNames = [...]string{
	TypePing: "ping", TypeAck: "ack", TypePingReq: "ping-req", TypeNack: "nack",
	TypeRecord: "record", TypeAccuse: "accuse",
	TypeMetaWrite: "meta", TypeAdvert: "advert", TypeDelta: "delta",
	TypeDigest: "digest", TypeEntries: "entries", TypeWant: "want",
	TypeJoin: "join", TypeJoinAck: "join-ack", TypeLeave: "leave", TypeLeaveAck: "leave-ack",
	TypeRelay: "relay", TypeRelayAck: "relay-ack", TypeReport: "report", TypeHeard: "heard", TypePull: "pull",
	TypeAnswer: "answer", TypeHeardRoot: "heard-root", TypeCoordinate: "coordinate",
	TypeFactWrite: "fact", TypeRoots: "roots", TypeVector: "vector", TypeRange: "range",
	TypeSketchWant: "sketch-want", TypeSketch: "sketch", TypeDots: "dots", TypeRound: "round", TypeSlices: "slices", TypeGist: "gist",
	TypeOpinion:         "opinion",
	TypeWriteBroadcasts: "write-broadcasts",
	TypeClock:           "clock",
	TypeRefusal:         "refusal",
	TypeDirect:          "direct",
	TypeLate:            "late",
	TypeObserved:        "observed",
	TypeRejection:       "rejection",
	TypeFlow:            "flow",
	TypeDetour:          "detour", TypeFragment: "fragment", TypeFragmentAck: "fragment-ack", TypePadding: "padding", TypeContext: "context",
	TypeEcho: "echo", TypeUnsure: "unsure", TypePublished: "published",
	TypeState: "state", TypeReferral: "referral",
}

// Known reports whether this version can decode messages of the type.
func (t Type) Known() bool { return t >= TypePing && t < typeEnd }

// String returns the name of the type, "unknown" for one of a later version.
func (t Type) String() string {
	if !t.Known() {
		return "unknown"
	}
	return typeNames[t]
}

// Message is a message that can be encoded. The Decode method of each type reads a body; the
// decoded message refers to the bytes that it was given.
type Message interface {
	Type() Type
	// AppendBody appends the body to b. It cannot fail, since limits are checked when a value
	// enters the system.
	AppendBody(b []byte) []byte
	// Describe returns one line for conversation tests and traces.
	Describe() string
}

// Append appends a message with its envelope: type, length, body.
//
// The message escapes to the heap, so code that runs for every packet keeps its messages in a
// struct and reuses them.
func Append(b []byte, m Message) []byte { return AppendHead(b, m, 0) }

// AppendHead appends a message whose AppendBody leaves out the last n bytes of the body. The
// length in the envelope includes them. The caller sends them after the result.
func AppendHead(b []byte, m Message, n int) []byte {
	b = append(b, byte(m.Type()), 0)
	start := len(b)
	b = m.AppendBody(b)
	return sealLength(b, start, n)
}

// sealLength writes the length of a body into the byte before start. If the length takes more
// than one byte, it moves the body up. missing is how many bytes of the body are not in b.
func sealLength(b []byte, start, missing int) []byte {
	n := len(b) - start
	if n+missing < 0x80 {
		b[start-1] = byte(n + missing)
		return b
	}
	var length [binary.MaxVarintLen64]byte
	w := binary.PutUvarint(length[:], uint64(n+missing))
	b = append(b, length[:w-1]...) // make room; contents are overwritten
	copy(b[start-1+w:], b[start:start+n])
	copy(b[start-1:], length[:w])
	return b
}

// Size returns the length of a message with its envelope, for a body of bodyLen bytes.
func Size(bodyLen int) int { return 1 + sizeWithLength(bodyLen) }

// sizeWithLength returns the size of n bytes with their length before them, as a varint.
func sizeWithLength(n int) int { return uvarintSize(uint64(n)) + n }

// uvarintSize returns the size of a varint.
func uvarintSize(v uint64) int { return (bits.Len64(v|1) + 6) / 7 }

// Next takes the first message off a payload, which must not be empty. It returns the type, the
// body, which is a part of the payload, and the rest. The error is a [*DecodeError].
func Next(payload []byte) (t Type, body, rest []byte, err error) {
	r := reader{b: payload}
	t = Type(r.u8("type"))
	n := r.length(FrameMax, "length")
	body = r.take(n, "body")
	if r.err != nil {
		return 0, nil, nil, r.err
	}
	return t, body, payload[r.off:], nil
}

// AppendBody appends a message whose body is already encoded.
func AppendBody[Body ~[]byte | ~string](b []byte, t Type, body Body) []byte {
	b = append(b, byte(t))
	b = binary.AppendUvarint(b, uint64(len(body)))
	return append(b, body...)
}
