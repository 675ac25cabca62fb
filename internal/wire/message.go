package wire

import (
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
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
	TypeSave
	TypeSaved
	TypeSyncState
	TypeCongested
	TypeRemains
	typeEnd
)

// kinds has the name and the Go type of each message.
var kinds = [typeEnd]kind{
	TypePing:            kindOf[Ping]("ping"),
	TypeAck:             kindOf[Ack]("ack"),
	TypePingReq:         kindOf[PingReq]("ping-req"),
	TypeNack:            kindOf[Nack]("nack"),
	TypeRecord:          kindOf[Record]("record"),
	TypeAccuse:          kindOf[Accuse]("accuse"),
	TypeMetaWrite:       kindOf[MetaWrite]("meta"),
	TypeAdvert:          kindOf[Advert]("advert"),
	TypeDelta:           kindOf[Delta]("delta"),
	TypeDigest:          kindOf[Digest]("digest"),
	TypeEntries:         kindOf[Entries]("entries"),
	TypeWant:            kindOf[Want]("want"),
	TypeJoin:            kindOf[Join]("join"),
	TypeJoinAck:         kindOf[JoinAck]("join-ack"),
	TypeLeave:           kindOf[Leave]("leave"),
	TypeLeaveAck:        kindOf[LeaveAck]("leave-ack"),
	TypeRelay:           kindOf[Relay]("relay"),
	TypeRelayAck:        kindOf[RelayAck]("relay-ack"),
	TypeReport:          kindOf[Report]("report"),
	TypeHeard:           kindOf[Heard]("heard"),
	TypePull:            kindOf[Pull]("pull"),
	TypeAnswer:          kindOf[Answer]("answer"),
	TypeHeardRoot:       kindOf[HeardRoot]("heard-root"),
	TypeCoordinate:      kindOf[Coordinate]("coordinate"),
	TypeFactWrite:       kindOf[FactWrite]("fact"),
	TypeRoots:           kindOf[Roots]("roots"),
	TypeVector:          kindOf[Vector]("vector"),
	TypeRange:           kindOf[Range]("range"),
	TypeSketchWant:      kindOf[SketchWant]("sketch-want"),
	TypeSketch:          kindOf[Sketch]("sketch"),
	TypeDots:            kindOf[Dots]("dots"),
	TypeRound:           kindOf[Round]("round"),
	TypeOpinion:         kindOf[Opinion]("opinion"),
	TypeWriteBroadcasts: kindOf[WriteBroadcasts]("write-broadcasts"),
	TypeSlices:          kindOf[SliceHashes]("slices"),
	TypeGist:            kindOf[Gist]("gist"),
	TypeClock:           kindOf[Clock]("clock"),
	TypeRefusal:         kindOf[Refusal]("refusal"),
	TypeDirect:          kindOf[Direct]("direct"),
	TypeLate:            kindOf[Late]("late"),
	TypeObserved:        kindOf[Observed]("observed"),
	TypeRejection:       kindOf[Rejection]("rejection"),
	TypeFlow:            kindOf[Flow]("flow"),
	TypeDetour:          kindOf[Detour]("detour"),
	TypeFragment:        kindOf[Fragment]("fragment"),
	TypeFragmentAck:     kindOf[FragmentAck]("fragment-ack"),
	TypePadding:         kindOf[Padding]("padding"),
	TypeContext:         kindOf[Context]("context"),
	TypeEcho:            kindOf[Echo]("echo"),
	TypeUnsure:          kindOf[Unsure]("unsure"),
	TypePublished:       kindOf[Published]("published"),
	TypeState:           kindOf[State]("state"),
	TypeReferral:        kindOf[Referral]("referral"),
	TypeSave:            kindOf[Save]("save"),
	TypeSaved:           kindOf[Saved]("saved"),
	TypeSyncState:       kindOf[SyncState]("sync-state"),
	TypeCongested:       kindOf[Congested]("congested"),
	TypeRemains:         kindOf[Remains]("remains"),
}

type kind struct {
	name string
	make func() Decoder
	zero func(Decoder)
}

// pointer is a pointer to a message.
type pointer[M any] interface {
	*M
	Decoder
}

func kindOf[M any, P pointer[M]](name string) kind {
	return kind{name, func() Decoder { return P(new(M)) }, func(m Decoder) { *m.(P) = *new(M) }}
}

// Known reports whether this version can decode messages of the type.
func (t Type) Known() bool { return t >= TypePing && t < typeEnd }

// String returns the name of the type, "unknown" for one of a later version.
func (t Type) String() string {
	if !t.Known() {
		return "unknown"
	}
	return kinds[t].name
}

// Message is a message that can be encoded.
type Message interface {
	Type() Type
	// AppendBody appends the body to b. It cannot fail, since limits are checked when a value
	// enters the system.
	AppendBody(b []byte) []byte
	// Describe returns one line for conversation tests and traces.
	Describe() string
}

// when returns an optional part of a description; nothing if it does not apply.
func when(applies bool, format string, args ...any) string {
	if !applies {
		return ""
	}
	return fmt.Sprintf(format, args...)
}

// Decoder is a message that can be decoded, as all in this package can.
type Decoder interface {
	Message
	// Decode reads a body. The message then refers to the bytes that it was given.
	Decode(body []byte) error
}

// Inbox holds one message of each type that has arrived, so that the next one allocates nothing.
// The zero value is ready.
type Inbox struct {
	held []Decoder      // most inboxes see few types
	at   [typeEnd]uint8 // the index in held plus one; 0 if there is none
}

// Decode returns a message that is valid until the next one of its type; nil if the type is unknown.
func (in *Inbox) Decode(t Type, body []byte) (Message, error) {
	if !t.Known() {
		return nil, nil
	}
	m := in.of(t)
	return m, m.Decode(body)
}

func (in *Inbox) of(t Type) Decoder {
	if in.at[t] == 0 {
		in.held = append(in.held, kinds[t].make())
		in.at[t] = uint8(len(in.held))
	}
	return in.held[in.at[t]-1]
}

// Last returns the message of a type that an inbox holds.
func Last[M any, P pointer[M]](in *Inbox) P { return in.of(P(nil).Type()).(P) }

// Clear lets go of the bytes that the messages refer to.
func (in *Inbox) Clear() {
	for _, m := range in.held {
		kinds[m.Type()].zero(m)
	}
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

// Messages returns the types and the bodies of the messages in a payload, up to the first malformed one.
func Messages(payload []byte) iter.Seq2[Type, []byte] {
	return func(yield func(Type, []byte) bool) {
		for rest := payload; len(rest) > 0; {
			t, body, after, err := Next(rest)
			if err != nil || !yield(t, body) {
				return
			}
			rest = after
		}
	}
}

// AppendBody appends a message whose body is already encoded.
func AppendBody[Body ~[]byte | ~string](b []byte, t Type, body Body) []byte {
	b = append(b, byte(t))
	b = binary.AppendUvarint(b, uint64(len(body)))
	return append(b, body...)
}

// FrameHeaderSize is the length of a frame's header: its payload's length, u32.
const FrameHeaderSize = 4

// ErrFrame is returned for a frame header that is cut short, and for a length
// that is zero or over its limit.
var ErrFrame = errors.New("stream frame: length out of range")

// AppendFrameHeader appends the header of a frame with n bytes of payload.
func AppendFrameHeader(b []byte, n int) []byte {
	return binary.BigEndian.AppendUint32(b, uint32(n))
}

// FrameLength reads a frame header from the first [FrameHeaderSize] bytes of
// header. It returns [ErrFrame] for fewer bytes than that, and for a length of
// 0 or above [FrameMax].
func FrameLength(header []byte) (int, error) {
	if len(header) < FrameHeaderSize {
		return 0, fmt.Errorf("%w: header of %d bytes", ErrFrame, len(header))
	}
	n := binary.BigEndian.Uint32(header)
	if n == 0 || n > FrameMax {
		return 0, fmt.Errorf("%w: %d", ErrFrame, n)
	}
	return int(n), nil
}
