package replica

import (
	"hash/maphash"
	"slices"
	"sort"
	"strings"
)

// order has the cells of a table in the order of their keys. It is a B+ tree of two levels: a sorted list of leaves, each with a sorted
// list of slots. Two levels are enough, since a shard has only a small part of a map.
//
// Comparing with the key of a cell usually costs a cache miss. A slot therefore has some bits of its key's hash, so that a lookup reads only
// the cell that it returns. Only a new key, or the start of a listing, needs a binary search among cells.
type order struct {
	leaves []leaf
	keys   int
}

// leaf has some neighboring keys, and at least one.
type leaf struct {
	// fence is above all keys of earlier leaves, and not above any of this one. That of the first leaf is ignored.
	fence string
	slots []slot
}

// slot has the address of a cell, and in its lowest bits the tag of its key.
type slot uint64

const (
	// tagBits makes one lookup in a thousand read a second cell.
	tagBits = 16
	tagMask = 1<<tagBits - 1
	// leafMax is the most slots of a leaf. A lookup scans them, but more leaves take more memory.
	leafMax = 64
	// leafStep is by how many slots a leaf grows. Doubling would leave a quarter of them unused.
	leafStep = 8
	// slotBytes is what a key takes on average, with its share of the leaf.
	slotBytes = 12
)

var seed = maphash.MakeSeed()

func tagOf(key string) slot { return slot(maphash.String(seed, key)) & tagMask }

func (s slot) cell() cell { return cell(s >> tagBits) }

// position is that of a slot, or the end of a leaf.
type position struct{ leaf, slot int }

func (o *order) cell(at position) cell { return o.leaves[at.leaf].slots[at.slot].cell() }

func (o *order) setCell(at position, c cell) {
	s := &o.leaves[at.leaf].slots[at.slot]
	*s = slot(c)<<tagBits | *s&tagMask
}

func (o *order) clone() order {
	leaves := slices.Clone(o.leaves)
	for i := range leaves {
		leaves[i].slots = slices.Clone(leaves[i].slots)
	}
	return order{leaves, o.keys}
}

// leafOf returns the index of the leaf to which a key belongs. There must be some leaf.
func (o *order) leafOf(key string) int {
	return sort.Search(len(o.leaves)-1, func(i int) bool { return o.leaves[i+1].fence > key })
}

func (o *order) find(key string, cs *cells) (at position, found bool) {
	if o.keys == 0 {
		return at, false
	}
	at.leaf = o.leafOf(key)
	tag := tagOf(key)
	for i, s := range o.leaves[at.leaf].slots {
		if s&tagMask == tag && cs.compareKey(s.cell(), key) == 0 {
			at.slot = i
			return at, true
		}
	}
	return at, false
}

func (o *order) search(key string, cs *cells) (at position) {
	if o.keys == 0 {
		return at
	}
	at.leaf = o.leafOf(key)
	slots := o.leaves[at.leaf].slots
	at.slot = sort.Search(len(slots), func(i int) bool { return cs.compareKey(slots[i].cell(), key) >= 0 })
	return at
}

// from returns the first slot at or behind a position.
func (o *order) from(at position) (_ position, found bool) {
	if at.leaf < len(o.leaves) && at.slot == len(o.leaves[at.leaf].slots) {
		at = position{leaf: at.leaf + 1}
	}
	return at, at.leaf < len(o.leaves)
}

// draw returns the slot that a random number selects. There must be some.
func (o *order) draw(random uint) position {
	leaves := uint(len(o.leaves))
	i := random % leaves
	return position{int(i), int(random / leaves % uint(len(o.leaves[i].slots)))}
}

// insert adds the cell of a key, at the position that search has returned.
func (o *order) insert(at position, key string, c cell, cs *cells) {
	if o.keys == 0 {
		o.leaves = make([]leaf, 1)
	}
	o.keys++
	l := &o.leaves[at.leaf]
	if len(l.slots) == cap(l.slots) {
		l.slots = append(make([]slot, 0, len(l.slots)+leafStep), l.slots...)
	}
	l.slots = slices.Insert(l.slots, at.slot, slot(c)<<tagBits|tagOf(key))
	if len(l.slots) > leafMax {
		o.split(at.leaf, cs)
	}
}

// split divides a leaf into halves.
func (o *order) split(i int, cs *cells) {
	slots := o.leaves[i].slots
	half := len(slots) / 2
	fence := separator(cs.key(slots[half-1].cell()), cs.key(slots[half].cell()))
	o.leaves[i].slots = slices.Clone(slots[:half])
	o.leaves = slices.Insert(o.leaves, i+1, leaf{fence, slices.Clone(slots[half:])})
}

// separator returns the shortest text that is above one key, and not above a later one.
func separator(earlier, later string) string {
	common := 0
	for common < len(earlier) && earlier[common] == later[common] {
		common++
	}
	return strings.Clone(later[:common+1])
}

// remove removes a slot. It joins the leaf with a neighbor if the two would be at most half full.
func (o *order) remove(at position) {
	o.keys--
	i, l := at.leaf, &o.leaves[at.leaf]
	l.slots = slices.Delete(l.slots, at.slot, at.slot+1)
	fitsWith := func(other int) bool {
		return 0 <= other && other < len(o.leaves) && len(l.slots)+len(o.leaves[other].slots) <= leafMax/2
	}
	switch {
	case len(l.slots) == 0:
		o.leaves = slices.Delete(o.leaves, i, i+1)
	case fitsWith(i - 1):
		o.join(i - 1)
	case fitsWith(i + 1):
		o.join(i)
	case cap(l.slots)-len(l.slots) > 2*leafStep:
		l.slots = slices.Clone(l.slots)
	}
	if len(o.leaves) < cap(o.leaves)/4 {
		o.leaves = slices.Clone(o.leaves)
	}
}

// join makes one leaf of a leaf and the next.
func (o *order) join(i int) {
	o.leaves[i].slots = slices.Concat(o.leaves[i].slots, o.leaves[i+1].slots)
	o.leaves = slices.Delete(o.leaves, i+1, i+2)
}
