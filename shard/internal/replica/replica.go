// Package replica is a member's copy of one shard: an observed-remove map without tombstones.
//
// Every change of a shard has a [Dot]. A value carries the dot that wrote it, and the copy has a [Vector] of all dots that it
// has seen. Joining two copies keeps a value unless the other copy has seen its dot and no longer has it. Copies with equal
// vectors are equal.
//
// The package has no locks, clocks or I/O of its own. A copy keeps its items outside Go's heap, and returns only copies of them. Whoever
// is done with a copy should call [Replica.Free], since its memory otherwise waits for a garbage collection.
//
// Source: Bieniusa et al., An optimized conflict-free replicated set, 2012.
package replica

import (
	"maps"
	"strings"

	"github.com/hearsay-gossip/hearsay/shard/internal/field"
)

// Dedup is a deduplication record: the last write of a client session that a shard has applied. A session numbers writes that follow
// one another, so one record for each session is enough to recognize any retry.
type Dedup struct {
	Dot
	Seq, Written uint64
	Result       string // see [ResultOf]; empty for other writes than operations
}

// ResultOf returns what the deduplication record of an operation keeps: the [Record.Tag] of the versions on which it has run, and its answer.
func ResultOf(base Record, answer []byte) string {
	return string(append(field.AppendText(make([]byte, 0, 16+len(answer)), base.Tag()), answer...))
}

// SplitResult returns the parts of a result. Both are empty if the result is.
func SplitResult(result string) (base, answer string) {
	in := field.Reader[string]{Rest: result}
	return in.Text(), in.Rest
}

// Withdrawn is set in the Seq of a deduplication record whose caller has given the write up. A join drops the value of that write.
const Withdrawn = 1 << 63

// Change replaces the record of one key.
type Change struct {
	Dedup
	Item    Item
	Session uint64 // 0 if no caller will retry it, as for an expiry; the deduplication record is then not kept
}

// Size is about the length of the encoded change.
func (c Change) Size() int64 { return int64(len(c.Item) + len(c.Result) + 48) }

// AppendTo encodes a change.
func (c Change) AppendTo(b []byte) []byte {
	b = field.AppendNumbers(field.AppendID(field.AppendID(b, c.Writer), c.Session), c.N, c.Seq, c.Written)
	return field.AppendText(append(b, c.Item...), c.Result)
}

// ReadChange decodes a change into memory of its own.
func ReadChange(in *field.Bytes) (c Change) {
	c.Writer, c.Session = in.ID(), in.ID()
	c.N, c.Seq, c.Written = in.Number(), in.Number(), in.Number()
	c.Item = ReadItem(in)
	c.Result = string(in.Text())
	return c
}

// Replica is a copy of one shard. Every dot in its records is in Seen.
type Replica struct {
	Seen        Vector
	table       table
	dedups      map[uint64]Dedup // by client session
	resultBytes int64
}

// New returns a copy that has seen nothing.
func New() *Replica { return &Replica{Seen: Vector{}, dedups: map[uint64]Dedup{}} }

// Clone returns an independent copy. The two share the memory of the items that neither changes.
func (r *Replica) Clone() *Replica {
	return &Replica{maps.Clone(r.Seen), r.table.clone(), maps.Clone(r.dedups), r.resultBytes}
}

// Free gives back the memory of a copy, which may be nil. The copy is then like a new one.
func (r *Replica) Free() {
	if r != nil {
		r.table.free()
		r.SetHead(New())
	}
}

// Head returns a copy without the items.
func (r *Replica) Head() *Replica {
	return &Replica{Seen: maps.Clone(r.Seen), dedups: maps.Clone(r.dedups), resultBytes: r.resultBytes}
}

// SetHead takes over the vector and the deduplication records of another copy.
func (r *Replica) SetHead(head *Replica) {
	r.Seen, r.dedups, r.resultBytes = head.Seen, head.dedups, head.resultBytes
}

// Len returns the number of keys, including expired ones that have not been deleted yet.
func (r *Replica) Len() int { return r.table.order.keys }

// LenAt returns the number of keys that have a version which has not expired. It takes time for each key that has an expired one.
func (r *Replica) LenAt(now uint64) int {
	return r.Len() - r.table.deadlines.countExpired(0, now, &r.table.cells)
}

// Bytes returns the memory that the keys, their values and the results of operations take.
func (r *Replica) Bytes() int64 { return r.table.bytes() + r.resultBytes }

// Get returns the record of a key.
func (r *Replica) Get(key string) Record {
	at, found := r.table.find(key)
	if !found {
		return ""
	}
	return r.table.cells.record(r.table.order.cell(at))
}

// Item returns the item of a key, or "" if that is missing.
func (r *Replica) Item(key string) Item {
	at, found := r.table.find(key)
	if !found {
		return ""
	}
	return r.table.cells.item(r.table.order.cell(at))
}

// Seek returns the first key that is not before a given one, in the order of their bytes.
func (r *Replica) Seek(from string) (key string, found bool) {
	return r.table.keyFrom(r.table.search(from))
}

// Step returns the item of a key, or "" if that is missing, and the key that follows it. With [Replica.Seek], it lets a reader go
// through a copy that changes between the steps. The reader gets each key that exists throughout, once and in order.
func (r *Replica) Step(key string) (item Item, next string, hasNext bool) {
	return r.step(key, (*cells).item)
}

// StepBare is [Replica.Step] for an item whose versions have only their dots and expiries. Its cost does not depend on the size of the
// values. Without times of writing, the versions count as merged, so no Merge gets their empty values.
func (r *Replica) StepBare(key string) (item Item, next string, hasNext bool) {
	return r.step(key, (*cells).bareItem)
}

func (r *Replica) step(key string, read func(*cells, cell) Item) (item Item, next string, hasNext bool) {
	t := &r.table
	at, found := t.find(key)
	if found {
		item = read(&t.cells, t.order.cell(at))
		at.slot++
	} else {
		at = t.search(key)
	}
	next, hasNext = t.keyFrom(at)
	return item, next, hasNext
}

// Items yields all items, in the order of their keys. The loop may change the copy.
func (r *Replica) Items(yield func(Item) bool) {
	for key, hasKey := r.Seek(""); hasKey; {
		var item Item
		item, key, hasKey = r.Step(key)
		if item != "" && !yield(item) {
			return
		}
	}
}

// Apply makes the next change of a writer.
func (r *Replica) Apply(c Change) {
	r.Seen[c.Writer] = c.N
	r.table.set(c.Item)
	if c.Session != 0 {
		r.setDedup(c.Session, c.Dedup)
	}
}

// Set replaces an item, and leaves the vector to the caller.
func (r *Replica) Set(item Item) { r.table.set(item) }

// Expired returns a key of which a version has expired.
func (r *Replica) Expired(now uint64) (key string, found bool) {
	first, exists := r.table.deadlines.first()
	if !exists || first.at > now {
		return "", false
	}
	return r.table.cells.key(first.cell), true
}

// Dedup returns the last deduplication record of a client session, or zero.
func (r *Replica) Dedup(session uint64) Dedup { return r.dedups[session] }

// Dedups returns the number of deduplication records.
func (r *Replica) Dedups() int { return len(r.dedups) }

func (r *Replica) setDedup(session uint64, to Dedup) {
	if r.resultBytes > 0 || to.Result != "" {
		r.resultBytes += int64(len(to.Result) - len(r.dedups[session].Result))
	}
	r.dedups[session] = to
}

// DropDedups removes the deduplication records of the writes before a time.
func (r *Replica) DropDedups(before uint64) {
	for session, old := range r.dedups {
		if old.Written < before {
			r.resultBytes -= int64(len(old.Result))
			delete(r.dedups, session)
		}
	}
}

// DropAnswers removes the answers from the deduplication records of the operations before a time. It keeps what a join needs of those deduplication records.
func (r *Replica) DropAnswers(before uint64) {
	if r.resultBytes == 0 {
		return
	}
	for session, old := range r.dedups {
		if _, answer := SplitResult(old.Result); answer != "" && old.Written < before {
			old.Result = strings.Clone(strings.TrimSuffix(old.Result, answer))
			r.setDedup(session, old)
		}
	}
}

// HasReplaced reports whether this copy has seen all versions of a [Record.Tag], and a key's record has none of them.
func (r *Replica) HasReplaced(tag string, now Record) bool {
	return r.hasReplaced(tag, now.has)
}

func (r *Replica) hasReplaced(tag string, holds func(Dot) bool) bool {
	for in := (field.Reader[string]{Rest: tag}); in.More(); {
		if d := (Dot{in.ID(), in.Number()}); !r.Seen.Has(d) || holds(d) {
			return false
		}
	}
	return true
}

// Changes yields the items that turn an earlier copy into this one. Those of removed keys have no record.
func (r *Replica) Changes(earlier *Replica) func(yield func(Item) bool) {
	return func(yield func(Item) bool) {
		for item := range earlier.Items {
			if key := item.Key(); r.Get(key) == "" && !yield(ItemOf(key, "")) {
				return
			}
		}
		for item := range r.Items {
			if key, record := item.Split(); earlier.Get(key) != record && !yield(item) {
				return
			}
		}
	}
}
