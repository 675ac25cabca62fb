package shard

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
)

// dot names one change of a shard. A writer numbers its changes from 1, without gaps.
type dot struct{ Writer, N uint64 }

// vector has the last number that a copy has seen of each writer.
type vector map[uint64]uint64

func (v vector) has(d dot) bool { return v[d.Writer] >= d.N }

func (v vector) includes(other vector) bool {
	for writer, n := range other {
		if v[writer] < n {
			return false
		}
	}
	return true
}

// version is one value of a key. Its times are Unix microseconds by the clock of the owner that wrote it.
type version struct {
	dot
	written uint64
	expires uint64 // 0 means never
	value   string
}

func (v version) expired(now uint64) bool { return v.expires != 0 && v.expires <= now }

// record is the encoded versions of a key, ordered by time. It has several only after concurrent writes, and is empty for a missing key.
// As a string it takes one allocation, and snapshots and backlogs can share it.
type record string

func recordOf(versions ...version) (r record) {
	for _, v := range versions {
		head := appendNumbers(appendID(make([]byte, 0, 48), v.Writer), v.N, v.written, v.expires, uint64(len(v.value)))
		r += record(string(head) + v.value)
	}
	return r
}

// versions appends the versions to a buffer.
func (r record) versions(buffer []version) []version {
	for in := (reader{rest: string(r)}); in.more(); {
		buffer = append(buffer, version{dot{in.id(), in.number()}, in.number(), in.number(), in.string()})
	}
	return buffer
}

// tag identifies the versions, for a compare-and-swap.
func (r record) tag() string {
	b := make([]byte, 0, 32)
	for _, v := range r.versions(make([]version, 0, 2)) {
		b = binary.AppendUvarint(appendID(b, v.Writer), v.N)
	}
	return string(b)
}

func (r record) has(d dot) bool {
	return slices.ContainsFunc(r.versions(make([]version, 0, 2)), func(v version) bool { return v.dot == d })
}

func (r record) valueBytes() (n int) {
	for _, v := range r.versions(make([]version, 0, 2)) {
		n += len(v.value)
	}
	return n
}

// unexpired returns the record without the versions that have expired.
func (r record) unexpired(now uint64) record {
	all := r.versions(make([]version, 0, 2))
	kept := slices.DeleteFunc(all, func(v version) bool { return v.expired(now) })
	if len(kept) == len(all) {
		return r
	}
	return recordOf(kept...)
}

// receipt records the last write of a lane that a shard has applied; see [lane].
type receipt struct {
	dot
	seq, written uint64
}

// withdrawn is set in the seq of a receipt whose caller has given the write up. A join drops the value of that write.
const withdrawn = 1 << 63

// change replaces the record of one key.
type change struct {
	receipt
	key    string
	record record
	lane   uint64 // 0 for an expiry, whose receipt is not kept
}

// keyOverhead is about what a key takes in a Go map, beside its bytes and those of its record.
const keyOverhead = 64

func sizeOf(key string, r record) int64 {
	if r == "" {
		return 0
	}
	return int64(len(key) + len(r) + keyOverhead)
}

// replica is a copy of one shard. Every dot in its records is in seen.
type replica struct {
	seen     vector
	records  map[string]record
	receipts map[uint64]receipt // by lane
	bytes    int64              // the sum of sizeOf
	expiry   uint64             // no version expires earlier; 0 if none expires
}

func newReplica() *replica {
	return &replica{seen: vector{}, records: map[string]record{}, receipts: map[uint64]receipt{}}
}

func (r *replica) clone() *replica {
	return &replica{maps.Clone(r.seen), maps.Clone(r.records), maps.Clone(r.receipts), r.bytes, r.expiry}
}

// apply makes the next change of a writer.
func (r *replica) apply(c change) {
	r.seen[c.Writer] = c.N
	r.set(c.key, c.record)
	if c.lane != 0 {
		r.receipts[c.lane] = c.receipt
	}
}

func (r *replica) set(key string, to record) {
	r.bytes += sizeOf(key, to) - sizeOf(key, r.records[key])
	if to == "" {
		delete(r.records, key)
		return
	}
	r.records[key] = to
	r.noteExpiry(to)
}

func (r *replica) noteExpiry(of record) {
	for _, v := range of.versions(make([]version, 0, 2)) {
		if v.expires != 0 && (r.expiry == 0 || v.expires < r.expiry) {
			r.expiry = v.expires
		}
	}
}

// join adds what another copy knows. It may take over the other's memory.
func (r *replica) join(other *replica) {
	if other.seen.includes(r.seen) {
		*r = *other
		return
	}
	repeated := r.joinReceipts(other)
	for key, ours := range r.records {
		if _, both := other.records[key]; !both {
			r.set(key, joinRecords(ours, "", r.seen, other.seen, repeated))
		}
	}
	for key, theirs := range other.records {
		if ours := r.records[key]; ours != theirs {
			r.set(key, joinRecords(ours, theirs, r.seen, other.seen, repeated))
		}
	}
	for writer, n := range other.seen {
		r.seen[writer] = max(r.seen[writer], n)
	}
}

// joinReceipts keeps the later receipt of each lane. If the two copies have applied one write under different dots, it returns the
// dots whose values must go: the later one, and also the earlier one if either copy has replaced or deleted the value since.
func (r *replica) joinReceipts(other *replica) (repeated []dot) {
	for lane, theirs := range other.receipts {
		ours := r.receipts[lane]
		switch {
		case theirs.seq == ours.seq|withdrawn && theirs.seq != ours.seq:
			r.receipts[lane], repeated = theirs, append(repeated, ours.dot)
		case ours.seq == theirs.seq|withdrawn && theirs.seq != ours.seq:
			repeated = append(repeated, theirs.dot)
		case theirs.seq > ours.seq:
			r.receipts[lane] = theirs
		case theirs.seq == ours.seq && theirs.dot != ours.dot:
			earlier, later := ours, theirs
			if cmp.Or(cmp.Compare(theirs.written, ours.written), cmp.Compare(theirs.Writer, ours.Writer)) < 0 {
				earlier, later = theirs, ours
			}
			r.receipts[lane], repeated = earlier, append(repeated, later.dot)
			if !r.holds(ours.dot) || !other.holds(theirs.dot) {
				repeated = append(repeated, earlier.dot)
			}
		}
	}
	return repeated
}

// hasReplaced reports whether this copy has seen all versions of a [record.tag], and a key's record has none of them.
func (r *replica) hasReplaced(tag string, now record) bool {
	for in := (reader{rest: tag}); in.more(); {
		if d := (dot{in.id(), in.number()}); !r.seen.has(d) || now.has(d) {
			return false
		}
	}
	return true
}

// holds reports whether some key has the value of a dot. It visits all keys.
func (r *replica) holds(d dot) bool {
	for _, record := range r.records {
		if record.has(d) {
			return true
		}
	}
	return false
}

// joinRecords keeps the versions that both sides have, and those that one side has never seen, unless their dots are repeated.
func joinRecords(a, b record, seenByA, seenByB vector, repeated []dot) record {
	ofB := b.versions(nil)
	kept := slices.DeleteFunc(a.versions(nil), func(v version) bool { return seenByB.has(v.dot) && !slices.Contains(ofB, v) })
	for _, v := range ofB {
		if !seenByA.has(v.dot) {
			kept = append(kept, v)
		}
	}
	// If both sides have applied two writes in opposite orders, each write has replaced the other. Both then stay.
	isNew := func(v version) bool { return !slices.Contains(repeated, v.dot) }
	if a == "" || b == "" || slices.ContainsFunc(kept, isNew) {
		kept = slices.DeleteFunc(kept, func(v version) bool { return !isNew(v) })
	}
	slices.SortFunc(kept, func(v, w version) int {
		return cmp.Or(cmp.Compare(v.written, w.written), cmp.Compare(v.Writer, w.Writer))
	})
	return recordOf(kept...)
}
