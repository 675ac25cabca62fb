// Package index finds what belongs to a member by its ID, in less memory than a map. An [Index]
// finds things by keys that they hold themselves. It keeps no keys of its own, so it takes a third
// of the memory. A [Table] is for small values that do not hold a key.
package index

import (
	"encoding/binary"
	"iter"
)

// Index finds things by the hashes of their keys. It is a hash table with linear probing: a
// thing is in the slot that belongs to its hash or, if others were there first, in the next free
// one. Its zero value is empty. If many keys have one hash, searches become slow; where strangers
// can choose keys, the caller must use a hash that they cannot foresee.
type Index[T any] struct {
	hashes []Hash
	things []*T // as long as hashes; nil where a slot is free, which at least one is
	used   int
}

// Hash is the hash of a key. It is short to save memory. An index may still have more slots than
// there are hashes: among a million things, a search compares about 15.
type Hash uint16

const least = 7 // slots

// HashID returns the hash of a member's ID. It needs a part of the ID only, since that is itself
// a part of a hash. The product spreads IDs that were made in another way, as in tests (Knuth,
// section 6.4). Nodes can choose IDs that are found slowly. But only those that have a ring key
// are members, and they could do worse.
func HashID(id [16]byte) Hash {
	return Hash(binary.LittleEndian.Uint64(id[:]) * 0x9e3779b97f4a7c15 >> 48)
}

// Len returns how many things were added and not removed.
func (x *Index[T]) Len() int { return x.used }

// home returns the slot that belongs to a hash.
func (x *Index[T]) home(hash Hash) int {
	return int(uint64(hash) * uint64(len(x.things)) >> 16)
}

func (x *Index[T]) after(slot int) int {
	if slot++; slot < len(x.things) {
		return slot
	}
	return 0
}

// Find returns the thing of a hash for which is returns true, nil if there is none.
func (x *Index[T]) Find(hash Hash, is func(*T) bool) *T {
	if x.used == 0 {
		return nil
	}
	for i := x.home(hash); x.things[i] != nil; i = x.after(i) {
		if x.hashes[i] == hash && is(x.things[i]) {
			return x.things[i]
		}
	}
	return nil
}

// Add adds a thing under a hash. It may be in the index under other hashes as well.
func (x *Index[T]) Add(hash Hash, thing *T) {
	if x.used++; x.used*8 > len(x.things)*7 {
		x.grow()
	}
	x.put(hash, thing)
}

func (x *Index[T]) put(hash Hash, thing *T) {
	i := x.home(hash)
	for x.things[i] != nil {
		i = x.after(i)
	}
	x.hashes[i], x.things[i] = hash, thing
}

// grow makes the table a quarter larger.
func (x *Index[T]) grow() {
	old := *x
	size := max(least, len(old.things)*5/4)
	x.hashes, x.things = make([]Hash, size), make([]*T, size)
	for i, thing := range old.things {
		if thing != nil {
			x.put(old.hashes[i], thing)
		}
	}
}

// Remove takes out a thing that was added under a hash.
func (x *Index[T]) Remove(hash Hash, thing *T) {
	i := x.home(hash)
	for x.things[i] != thing || x.hashes[i] != hash {
		i = x.after(i)
	}
	x.used--
	x.things[i] = nil
	// Those behind it may be there because this slot was taken.
	for i = x.after(i); x.things[i] != nil; i = x.after(i) {
		moved := x.things[i]
		x.things[i] = nil
		x.put(x.hashes[i], moved)
	}
}

// From returns all things, beginning at the slot that belongs to a hash. A thing comes once for
// each hash that it was added under.
func (x *Index[T]) From(hash Hash) iter.Seq[*T] {
	return func(yield func(*T) bool) {
		slot := x.home(hash)
		for range x.things {
			if thing := x.things[slot]; thing != nil && !yield(thing) {
				return
			}
			slot = x.after(slot)
		}
	}
}
