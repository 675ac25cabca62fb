package wire

import (
	"encoding/binary"
	"fmt"
	"math/bits"
)

// Round finds out which writes all members know. It passes from member to member, and each adds
// once what it knows. Two copies of one round can be merged in any order, and more than once.
type Round struct {
	Set    uint64 // hash of the members and their epochs
	Number uint64
	// Wall is the earliest time that the wall clock of a member has shown when it took part, in
	// milliseconds since 1970.
	Wall uint64
	// Members has one bit for each member of the set that has taken part, in the order of their
	// IDs. The first member is the lowest bit of the first byte.
	Members []byte // at most RoundMembersMax bits
	entries []byte
}

// RoundEntry has the known writes of one origin. Common are those that all members which have
// taken part know, and Some are further ones that at least one of them knows.
type RoundEntry struct {
	Ref          Ref
	Common, Some Runs // each at most RunsMax
}

// AppendRoundEntry appends an entry in the form that [Round.SetEntries] takes. common and some
// are the numbers of runs in its lists.
func AppendRoundEntry(b []byte, e *RoundEntry, common, some int) []byte {
	b = binary.BigEndian.AppendUint64(b, uint64(e.Ref))
	b = binary.AppendUvarint(b, uint64(common))
	b = append(b, e.Common.encoded...)
	b = binary.AppendUvarint(b, uint64(some))
	return append(b, e.Some.encoded...)
}

func (r *reader) roundEntry(e *RoundEntry) {
	e.Ref = Ref(r.u64("round ref"))
	e.Common, _ = r.countedRuns(0, true, "round common")
	e.Some, _ = r.countedRuns(0, true, "round some")
}

// Type implements [Message].
func (*Round) Type() Type { return TypeRound }

// SetEntries gives the message its encoded entries.
func (m *Round) SetEntries(encoded []byte) { m.entries = encoded }

// AppendBody implements [Message].
func (m *Round) AppendBody(b []byte) []byte {
	b = binary.BigEndian.AppendUint64(b, m.Set)
	b = binary.AppendUvarint(b, m.Number)
	b = binary.AppendUvarint(b, m.Wall)
	b = binary.AppendUvarint(b, uint64(len(m.Members)))
	b = append(b, m.Members...)
	return append(b, m.entries...)
}

// Decode reads a body, which the message then aliases, and checks every entry of
// it; the error is a [*DecodeError]. [Round.Next] walks them.
func (m *Round) Decode(body []byte) error {
	r := reader{b: body}
	m.Set, m.Number, m.Wall = r.u64("round set"), r.uvarint("round number"), r.uvarint("round wall")
	m.Members = r.take(r.length(RoundMembersMax/8, "round members"), "round members")
	m.entries = r.rest()
	for e := (RoundEntry{}); r.more(); {
		r.roundEntry(&e)
	}
	return r.err
}

// Next takes the first entry off the message; false when none is left.
func (m *Round) Next(e *RoundEntry) bool {
	if len(m.entries) == 0 {
		return false
	}
	r := reader{b: m.entries}
	r.roundEntry(e)
	return r.cut(&m.entries)
}

// Describe implements [Message].
func (m *Round) Describe() string {
	count := 0
	for _, b := range m.Members {
		count += bits.OnesCount8(b)
	}
	s := fmt.Sprintf("round %d by %d", m.Number, count)
	walk := *m
	for e := (RoundEntry{}); walk.Next(&e); {
		s += fmt.Sprintf(" %08x:", uint64(e.Ref)>>32) + e.Common.describe()
		if len(e.Some.encoded) > 0 {
			s += " (some" + e.Some.describe() + ")"
		}
	}
	return s
}
