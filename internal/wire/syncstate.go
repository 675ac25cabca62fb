package wire

import (
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/hearsay-gossip/hearsay/member"
)

// SyncState says whether a member has its cluster's data, and of which cluster. Package catchup explains the fields.
//
//	kind (1) | about (0 or 16) | epoch (uvarint) | seq (uvarint) | flags (1) | data (1) |
//	size (uvarint) | facts (8) | 0 to 4 of: time (8), node (8), gaps (1)
type SyncState struct {
	Kind  SyncKind
	About member.NodeID // only with SyncForwarded; the other kinds are about the sender
	// Epoch and Seq order the states of one member.
	Epoch member.Epoch
	Seq   uint64

	Ready, Lone, Expects, Refused bool
	// Data is 0 if the member has nothing of a cluster's shared facts, 1 if it may have a part, and 2 if it has had all.
	Data  uint8
	Size  int
	Facts uint64
	// Lineage is filled from the start. The rest is zero.
	Lineage [LineageMax]Founding
}

// Founding names a cluster. The zero value names none.
type Founding struct {
	Time int64  // when it was bootstrapped, in nanoseconds since 1970
	Node uint64 // the start of the ID of the node that did so
	// Gaps is how often an operator has let the cluster go on with a part of its data.
	Gaps uint8
}

// LineageMax is how many clusters a [SyncState] can name.
const LineageMax = 4

// SyncKind says why a [SyncState] is sent.
type SyncKind uint8

// The kinds.
const (
	SyncNotice    SyncKind = iota // it needs no answer
	SyncQuestion                  // the sender wants the receiver's state, and its changes until the receiver is ready
	SyncContact                   // it begins the answer to a join; the joiner answers with a notice
	SyncCompare                   // it follows a digest; a notice follows the entries
	SyncForwarded                 // it is the state of the member from which the sender syncs, at its start or in a merge
	syncKinds
)

// Type implements [Message].
func (*SyncState) Type() Type { return TypeSyncState }

// flags returns the flags, lowest bit first.
func (m *SyncState) flags() [4]*bool { return [...]*bool{&m.Ready, &m.Lone, &m.Expects, &m.Refused} }

// AppendBody implements [Message].
func (m *SyncState) AppendBody(b []byte) []byte {
	b = append(b, byte(m.Kind))
	if m.Kind == SyncForwarded {
		b = append(b, m.About[:]...)
	}
	b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(m.Epoch)), m.Seq)
	var bits byte
	for i, flag := range m.flags() {
		if *flag {
			bits |= 1 << i
		}
	}
	b = append(b, bits, m.Data)
	b = binary.AppendUvarint(b, uint64(m.Size))
	b = binary.BigEndian.AppendUint64(b, m.Facts)
	for _, f := range m.Lineage {
		if f != (Founding{}) {
			b = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(b, uint64(f.Time)), f.Node)
			b = append(b, f.Gaps)
		}
	}
	return b
}

// Decode reads a body; the error is a [*DecodeError].
func (m *SyncState) Decode(body []byte) error {
	r := reader{b: body}
	*m = SyncState{Kind: SyncKind(r.below(int(syncKinds), "sync-state kind"))}
	if m.Kind == SyncForwarded {
		m.About = r.id("sync-state about")
	}
	m.Epoch, m.Seq = member.Epoch(r.uvarint("sync-state epoch")), r.uvarint("sync-state seq")
	bits := r.below(1<<len(m.flags()), "sync-state flags")
	for i, flag := range m.flags() {
		*flag = bits>>i&1 == 1
	}
	m.Data = r.below(3, "sync-state data")
	m.Size = r.length(1<<31-1, "sync-state size")
	m.Facts = r.u64("sync-state facts")
	for i := 0; i < LineageMax && r.more(); i++ {
		m.Lineage[i] = Founding{int64(r.u64("sync-state time")), r.u64("sync-state node"), r.u8("sync-state gaps")}
		if m.Lineage[i] == (Founding{}) {
			r.fail("sync-state lineage")
		}
	}
	return r.done()
}

// Describe implements [Message].
func (m *SyncState) Describe() string {
	words := []string{"sync-state", [...]string{"notice", "question", "contact", "compare", "of " + m.About.Short()}[m.Kind]}
	for i, flag := range m.flags() {
		if *flag {
			words = append(words, [...]string{"ready", "lone", "expects", "refused"}[i])
		}
	}
	words = append(words, "data="+[...]string{"none", "part", "all"}[m.Data])
	for _, f := range m.Lineage {
		if f != (Founding{}) {
			words = append(words, fmt.Sprintf("cluster=%04x", f.Node>>48))
		}
	}
	return strings.Join(words, " ")
}
