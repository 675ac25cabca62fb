package catchup

import (
	"cmp"
	"encoding/binary"

	"github.com/hearsay-gossip/hearsay/wire"
)

// State says how far a node has got.
type State uint8

// The states.
const (
	Searching State = iota
	Syncing
	Loaded
	// Unsure is only for the disk. The node has never seen a cluster, and has a member whose mark is not here yet.
	// After a restart it counts as Syncing if there are facts, which that member may have sent, and otherwise as Searching.
	Unsure
)

// Founding tells clusters with the same ring key apart, which have begun without each other. Nodes inherit it from
// their source. The zero value is a founding that is not known.
type Founding struct {
	Time int64  // by the founder's clock, in nanoseconds since 1970
	Node uint64 // the start of the founder's ID
	// Gaps is how often an operator has let the cluster go on with a part of its data.
	Gaps uint8
}

// ancient returns what stands for the founding of a cluster that release 0.5 or an earlier one has begun.
func ancient() Founding { return Founding{Time: -1 << 63} }

// noLaterThan returns what a node saves while it has seen a cluster and does not know its founding, as with a source
// of release 0.5. A cluster that is founded after that time is another one.
func noLaterThan(wall int64) Founding { return Founding{Time: wall, Node: 1<<64 - 1} }

// isBound reports whether f comes from [noLaterThan].
func (f Founding) isBound() bool { return f == noLaterThan(f.Time) }

// named returns f, or the zero value if it is only a bound.
func (f Founding) named() Founding {
	if f.isBound() {
		return Founding{}
	}
	return f
}

func (f Founding) known() bool { return f != Founding{} }

// before reports whether f is older than g. One that is not known is the youngest.
func (f Founding) before(g Founding) bool {
	if !f.known() || !g.known() {
		return f.known()
	}
	return cmp.Or(cmp.Compare(f.Time, g.Time), cmp.Compare(f.Node, g.Node), cmp.Compare(f.Gaps, g.Gaps)) < 0
}

// Saved is what a node remembers over a restart. Its State is Searching if the node has never seen a cluster,
// Syncing if it has and may hold a part of its data, and Loaded if it has held all of it. Writes of clients change nothing.
type Saved struct {
	State    State
	Founding Founding
}

// takes reports whether the members of a cluster have what the node needs.
func (s Saved) takes(f Founding) bool {
	if s.State == Syncing && f.Gaps > 0 { // the operator has decided for all who may wait for this cluster
		return s.Founding.isBound() || !s.Founding.before(Founding{Time: f.Time, Node: f.Node})
	}
	return !s.Founding.before(f)
}

// SavedKey is the key of metadata under which a node publishes its [Saved].
const SavedKey = wire.FoundingKey

// savedStart begins an encoded [Saved]. It is no valid UTF-8, for the same reason as a [Mark].
const savedStart = 0xff

const savedSize = 3 + 8 + 8

// Append appends the encoding for the disk and for metadata: 0xff, state u8, gaps u8, time i64, node u64.
func (s Saved) Append(b []byte) []byte {
	b = append(b, savedStart, byte(s.State), s.Founding.Gaps)
	b = binary.BigEndian.AppendUint64(b, uint64(s.Founding.Time))
	return binary.BigEndian.AppendUint64(b, s.Founding.Node)
}

// ParseSaved reads what [Saved.Append] wrote. It ignores further bytes, which a later release may add.
func ParseSaved(b []byte) (s Saved, ok bool) {
	if len(b) < savedSize || b[0] != savedStart || State(b[1]) > Unsure {
		return s, false
	}
	return Saved{State(b[1]), Founding{Gaps: b[2], Time: int64(binary.BigEndian.Uint64(b[3:])), Node: binary.BigEndian.Uint64(b[11:])}}, true
}

// The value for [SavedKey] is an encoded [Saved], which one of these bytes may follow.
const (
	saysBrings = 1 // see [Member.Brings]
	saysEmpty  = 2 // see [Member.Empty]
)

// published returns the value for [SavedKey].
func (m *Machine) published() []byte {
	b := Saved{m.saved.State, m.saved.Founding.named()}.Append(nil)
	switch {
	case m.brings:
		return append(b, saysBrings)
	case m.IsEmpty():
		return append(b, saysEmpty)
	}
	return b
}

// ParsePublished reads a value of [SavedKey]. The results are zero if there is none.
func ParsePublished(b []byte) (s Saved, brings bool) {
	s, ok := ParseSaved(b)
	return s, ok && says(b, saysBrings)
}

// SaysEmpty returns [Member.Empty] for a value of [SavedKey].
func SaysEmpty(b []byte) bool { return says(b, saysEmpty) }

func says(b []byte, what byte) bool { return len(b) > savedSize && b[savedSize] == what }

// Presumed returns the state of a node that has saved none: one of release 0.5, or of a program that keeps
// its peers or facts by itself. hasPast says whether it has either.
func Presumed(hasPast bool) Saved {
	if hasPast {
		return Saved{State: Loaded}
	}
	return Saved{}
}

// Key is the key of metadata under which a node publishes its [Mark].
const Key = wire.LoadingKey

// OwnsKey reports whether a key of metadata is [Key] or [SavedKey].
func OwnsKey(key string) bool { return key == Key || key == SavedKey }

// Mark tells other members why they cannot rely on a node yet. It is the value under [Key]. No mark
// is valid UTF-8, so that no release shows it among the metadata of a node in the catalog.
type Mark string

// The marks.
const (
	// Unmarked is a node without the key: it is loaded, or does not say.
	Unmarked Mark = ""
	// MarkSearching is a node that expects members which it has not met, or is saving its founding. Others found no cluster beside it.
	MarkSearching Mark = "\xffsearching"
	// MarkRefused is a node that knows of a cluster whose ring key it lacks.
	MarkRefused Mark = "\xffrefused"
	// MarkStarting is any other node that is not loaded.
	MarkStarting Mark = "\xffstarting"
)
