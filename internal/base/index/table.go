package index

import (
	"encoding/binary"
	"iter"
	"slices"
)

// Table holds a value for each of some members. It is for values that do not hold the ID
// themselves. It takes little more memory than the values, less than half of what a map takes. Its
// zero value is empty.
//
// A table knows members by the first half of their IDs, which are parts of hashes. Two members with
// the same half would share a value. Nobody can make an ID that is half that of a given member: it
// would take 2^64 attempts. So a table must hold nothing that is worth that.
type Table[T any] struct {
	rows []row[T] // by half
}

type row[T any] struct {
	half  uint64 // of the ID
	value T
}

// Len returns the number of members that have a value.
func (t *Table[T]) Len() int { return len(t.rows) }

func halfOf(id [16]byte) uint64 { return binary.BigEndian.Uint64(id[:]) }

// search returns where a member is or belongs in t.rows, and whether it is there.
func (t *Table[T]) search(id [16]byte) (int, bool) {
	half, low, high := halfOf(id), 0, len(t.rows)
	for low < high { // slices.BinarySearchFunc would copy each row that it looks at
		if middle := int(uint(low+high) / 2); t.rows[middle].half < half {
			low = middle + 1
		} else {
			high = middle
		}
	}
	return low, low < len(t.rows) && t.rows[low].half == half
}

// Find returns the value of a member, nil if it has none. The value may move when another one is
// added or removed.
func (t *Table[T]) Find(id [16]byte) *T {
	i, known := t.search(id)
	if !known {
		return nil
	}
	return &t.rows[i].value
}

// Add returns the value of a member, as Find does. If the member has none, it gets the zero value.
func (t *Table[T]) Add(id [16]byte) *T {
	i, known := t.search(id)
	if !known {
		t.rows = slices.Insert(Grow(t.rows), i, row[T]{half: halfOf(id)})
	}
	return &t.rows[i].value
}

// Grow returns a slice with room for another element. It makes a full one an eighth larger; append would
// often double the memory.
func Grow[T any](s []T) []T {
	if n := len(s); n == cap(s) {
		return append(slices.Grow([]T(nil), n+n/8+1), s...)
	}
	return s
}

// Remove removes the value of a member, if it has one.
func (t *Table[T]) Remove(id [16]byte) {
	if i, known := t.search(id); known {
		t.rows = slices.Delete(t.rows, i, i+1)
	}
}

// Clear removes all values.
func (t *Table[T]) Clear() { t.rows = t.rows[:0] }

// Values returns all values, ordered by the IDs of their members.
func (t *Table[T]) Values() iter.Seq[T] {
	return func(yield func(T) bool) {
		for i := range t.rows {
			if !yield(t.rows[i].value) {
				return
			}
		}
	}
}
