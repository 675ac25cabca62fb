package wire

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"strconv"

	"github.com/hearsay-gossip/hearsay/member"
)

// Roots goes with pings while there are shared facts. Context is a hash of all writes that the
// sender knows of, and Content a hash of the values that they have led to.
type Roots struct{ Context, Content uint64 }

// Type implements [Message].
func (*Roots) Type() Type { return TypeRoots }

// AppendBody implements [Message].
func (m *Roots) AppendBody(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(b, m.Context)
	return binary.BigEndian.AppendUint64(b, m.Content)
}

// Decode reads a body; the error is a [*DecodeError].
func (m *Roots) Decode(body []byte) error {
	r := reader{b: body}
	m.Context, m.Content = r.u64("roots context"), r.u64("roots content")
	return r.done()
}

// Describe implements [Message].
func (m *Roots) Describe() string { return fmt.Sprintf("roots %016x %016x", m.Context, m.Content) }

// Ref is a hash of an origin and its epoch. Messages use it where the receiver only has to
// recognise an origin that it knows.
type Ref uint64

// RefOf returns the reference to an origin. Its first bits depend on the node alone, so all
// epochs of a node are in the same slice.
func RefOf(origin member.NodeID, epoch member.Epoch) Ref {
	h := hashID(origin)
	return Ref(h&sliceBits | mix(mix(h^0x646f74)^uint64(epoch))&^sliceBits) // "dot": apart from the other hashes
}

// PastEpoch is an epoch that stands for all earlier epochs of a node. Its sequence numbers are
// epoch numbers. For example, a node that knows write 7 of PastEpoch treats all writes of epoch 7
// as known, and accepts no more of them.
const PastEpoch = ^member.Epoch(0)

const sliceBits = uint64(Slices-1) << 58

// Slice returns the part of a vector, one of [Slices], to which an origin belongs.
func (r Ref) Slice() int { return int(r >> 58) }

// Slices is the number of parts into which a vector is cut, by the first bits of its references.
const Slices = 64

// VectorEntry says which writes of one origin the sender knows of: all up to Base, and those in
// Above.
type VectorEntry struct {
	Ref   Ref
	Base  uint64
	Above Runs // at most RunsMax
}

// AppendVectorEntry appends an entry in the form that [Vector.SetEntries] takes. count is the
// number of runs in e.Above.
func AppendVectorEntry(b []byte, e *VectorEntry, count int) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(e.Ref))
	b = binary.AppendUvarint(b, e.Base)
	b = binary.AppendUvarint(b, uint64(count))
	return append(b, e.Above.encoded...)
}

func (r *reader) vectorEntry(e *VectorEntry) {
	e.Ref = Ref(r.u64("vector ref"))
	if e.Base = r.uvarint("vector base"); r.err == nil && e.Base > SeqMax {
		r.fail("vector base")
	}
	e.Above, _ = r.countedRuns(e.Base, false, "vector runs")
}

// Vector says which writes of shared facts its sender knows of, for the slices that it covers.
// If it does not mention an origin of such a slice, the sender knows no write of it.
type Vector struct {
	// Ask: the receiver should send its own vector if it knows less.
	Ask bool
	// Want: the message only asks for the receiver's vector of these slices, and says nothing
	// about the sender.
	Want    bool
	Covered uint64 // the slices that are covered, one bit each
	// Memory identifies what the sender remembers. It changes with each start, and when the
	// sender has forgotten some of what it knew. It is not sent with Want.
	Memory  uint32
	entries []byte
}

// AllSlices is [Vector.Covered] for the writes of all origins.
const AllSlices = ^uint64(0)

const (
	vectorAsk  = 1
	vectorWant = 2
)

// Type implements [Message].
func (*Vector) Type() Type { return TypeVector }

// SetEntries gives the message its encoded entries ([AppendVectorEntry]).
func (m *Vector) SetEntries(encoded []byte) { m.entries = encoded }

// AppendBody implements [Message].
func (m *Vector) AppendBody(b []byte) []byte {
	b = append(b, flag(m.Ask)*vectorAsk|flag(m.Want)*vectorWant)
	b = binary.BigEndian.AppendUint64(b, m.Covered)
	if m.Want {
		return b
	}
	b = binary.BigEndian.AppendUint32(b, m.Memory)
	return append(b, m.entries...)
}

// Decode reads a body, which the message then aliases, and checks every entry of
// it; the error is a [*DecodeError]. [Vector.Next] walks them.
func (m *Vector) Decode(body []byte) error {
	r := reader{b: body}
	flags := r.u8("vector flags")
	if flags > vectorWant {
		r.fail("vector flags")
	}
	m.Ask, m.Want, m.Covered = flags == vectorAsk, flags == vectorWant, r.u64("vector covered")
	if m.Memory = 0; m.Want {
		m.entries = body[len(body):]
		return r.done()
	}
	m.Memory = r.u32("vector memory")
	m.entries = r.rest()
	for e := (VectorEntry{}); r.more(); {
		r.vectorEntry(&e)
	}
	return r.err
}

// Next takes the first entry off the message; false when none is left.
func (m *Vector) Next(e *VectorEntry) bool { return nextEntry(&m.entries, e) }

func nextEntry(list *[]byte, e *VectorEntry) bool {
	if len(*list) == 0 {
		return false
	}
	r := reader{b: *list}
	r.vectorEntry(e)
	return r.cut(list)
}

// Describe implements [Message].
func (m *Vector) Describe() string {
	s := "vector of"
	if m.Ask {
		s = "vector ask"
	}
	if m.Want {
		s = "vector wanted of"
	}
	s += when(m.Covered != ^uint64(0), " slices=%d", bits.OnesCount64(m.Covered))
	return s + describeEntries(m.entries)
}

func describeEntries(list []byte) (s string) {
	for e := (VectorEntry{}); nextEntry(&list, &e); {
		s += fmt.Sprintf(" %08x:", uint64(e.Ref)>>32)
		if e.Base == SeqMax {
			s += "all"
		} else {
			s += strconv.FormatUint(e.Base, 10) + e.Above.describe()
		}
	}
	return s
}

// SliceHashes has one hash for each slice of a vector, where [Roots.Context] has one for all. A
// receiver whose hashes differ asks for the vector of those slices.
type SliceHashes [Slices]uint32

// Type implements [Message].
func (*SliceHashes) Type() Type { return TypeSlices }

// AppendBody implements [Message].
func (m *SliceHashes) AppendBody(b []byte) []byte {
	for _, h := range m {
		b = binary.BigEndian.AppendUint32(b, h)
	}
	return b
}

// Decode reads a body; the error is a [*DecodeError].
func (m *SliceHashes) Decode(body []byte) error {
	r := reader{b: body}
	for i := range m {
		m[i] = r.u32("slices hash")
	}
	return r.done()
}

// Describe implements [Message].
func (m *SliceHashes) Describe() string {
	known := 0
	for _, h := range m {
		known += int(flag(h != 0))
	}
	return fmt.Sprintf("slices of %d", known)
}

// HashWrite returns what one write adds to [Roots.Content], by exclusive or, while its key has
// the value that it wrote.
func HashWrite(key string, origin Ref, seq uint64) uint64 {
	h := uint64(14695981039346656037) // FNV-1a
	for i := range len(key) {
		h = (h ^ uint64(key[i])) * 1099511628211
	}
	return mix(mix(h^uint64(origin)) ^ seq)
}

// HashRuns returns what the known writes of one origin add to [Roots.Context], by exclusive or:
// nothing if there are none.
func HashRuns(origin Ref, known []Run) uint64 {
	if len(known) == 0 {
		return 0
	}
	h := uint64(origin)
	for _, r := range known {
		h = mix(mix(h^r.After) ^ r.To)
	}
	return h
}
