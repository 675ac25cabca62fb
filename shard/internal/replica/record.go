package replica

import (
	"cmp"
	"encoding/binary"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/shard/internal/field"
)

// Dot names one change of a shard. A writer numbers its changes from 1, without gaps.
type Dot struct{ Writer, N uint64 }

// Vector has the last number that a copy has seen of each writer.
type Vector map[uint64]uint64

// Has reports whether the vector includes a change.
func (v Vector) Has(d Dot) bool { return v[d.Writer] >= d.N }

// Includes reports whether the vector has all changes of another.
func (v Vector) Includes(other Vector) bool {
	for writer, n := range other {
		if v[writer] < n {
			return false
		}
	}
	return true
}

// Add makes the vector include another.
func (v Vector) Add(other Vector) {
	for writer, n := range other {
		v[writer] = max(v[writer], n)
	}
}

// Version is one value of a key. Its times are Unix microseconds by the clock of the owner that wrote it.
type Version struct {
	Dot
	Written uint64
	Expires uint64 // 0 means never
	Value   string
}

// Compare orders versions as a record has them.
func (v Version) Compare(w Version) int {
	return cmp.Or(cmp.Compare(v.Written, w.Written), cmp.Compare(v.Writer, w.Writer))
}

// Record is the encoded versions of a key, ordered by time. It has several only after concurrent writes, and is empty for a
// missing key.
type Record string

// versionHeadMax is the most that a version takes without its value.
const versionHeadMax = 8 + 4*binary.MaxVarintLen64

func appendVersionHead(b []byte, v Version, valueLength int) []byte {
	return field.AppendNumbers(field.AppendID(b, v.Writer), v.N, v.Written, v.Expires, uint64(valueLength))
}

// RecordOf encodes versions.
func RecordOf(versions ...Version) Record {
	var b []byte
	for _, v := range versions {
		b = append(appendVersionHead(b, v, len(v.Value)), v.Value...)
	}
	return Record(b)
}

// Cut returns the first version, and a record of the others.
func (r Record) Cut() (Version, Record) {
	in := field.Reader[string]{Rest: string(r)}
	v := Version{Dot{in.ID(), in.Number()}, in.Number(), in.Number(), in.Text()}
	return v, Record(in.Rest)
}

// All yields the versions.
func (r Record) All(yield func(Version) bool) {
	for r != "" {
		var v Version
		if v, r = r.Cut(); !yield(v) {
			return
		}
	}
}

// Versions returns the versions.
func (r Record) Versions() []Version { return slices.Collect(r.All) }

// Tag identifies the versions, for a compare-and-swap. It is empty for a missing key.
func (r Record) Tag() string {
	b := make([]byte, 0, 32)
	for v := range r.All {
		b = binary.AppendUvarint(field.AppendID(b, v.Writer), v.N)
	}
	return string(b)
}

func (r Record) has(d Dot) bool {
	for v := range r.All {
		if v.Dot == d {
			return true
		}
	}
	return false
}

// ValueBytes returns the size of all values.
func (r Record) ValueBytes() (n int) {
	for v := range r.All {
		n += len(v.Value)
	}
	return n
}

// expiry returns when the first version expires, or 0.
func (r Record) expiry() (first uint64) {
	for v := range r.All {
		if v.Expires != 0 && (first == 0 || v.Expires < first) {
			first = v.Expires
		}
	}
	return first
}

// Unexpired returns the record without the versions that have expired.
func (r Record) Unexpired(now uint64) Record {
	return r.without(func(v Version) bool { return v.Expires != 0 && v.Expires <= now })
}

func (r Record) without(drops func(Version) bool) Record {
	for v := range r.All {
		if drops(v) {
			return RecordOf(slices.DeleteFunc(r.Versions(), drops)...)
		}
	}
	return r
}

// Item is a key and its record, each after its length, as they are in messages and files. It takes one allocation, which the
// backlogs and the disk's queue share.
type Item string

// ItemOf returns the item of a key. With an empty record, it stands for a deletion.
func ItemOf(key string, r Record) Item { return build(key, nil, []byte(r)) }

// NewItem returns an item with one version, whose value is given apart so that it is copied only once.
func NewItem(key string, v Version, value []byte) Item {
	return build(key, appendVersionHead(make([]byte, 0, versionHeadMax), v, len(value)), value)
}

// build returns an item whose record consists of two parts.
func build(key string, head, rest []byte) Item {
	keyLength := binary.AppendUvarint(make([]byte, 0, binary.MaxVarintLen64), uint64(len(key)))
	recordLength := binary.AppendUvarint(make([]byte, 0, binary.MaxVarintLen64), uint64(len(head)+len(rest)))
	var b strings.Builder
	b.Grow(len(keyLength) + len(key) + len(recordLength) + len(head) + len(rest))
	b.Write(keyLength)
	b.WriteString(key)
	b.Write(recordLength)
	b.Write(head)
	b.Write(rest)
	return Item(b.String())
}

// ReadItem reads an item into memory of its own.
func ReadItem(in *field.Bytes) Item {
	all := in.Rest
	in.Text()
	in.Text()
	if in.Err != nil {
		return ""
	}
	return Item(all[:len(all)-len(in.Rest)])
}

// Split returns the key and the record.
func (it Item) Split() (string, Record) {
	in := field.Reader[string]{Rest: string(it)}
	return in.Text(), Record(in.Text())
}

// Key returns the key.
func (it Item) Key() string {
	key, _ := it.Split() // a reader of its own would move to the heap where this is inlined in another package
	return key
}

// Record returns the record.
func (it Item) Record() Record {
	_, r := it.Split()
	return r
}
