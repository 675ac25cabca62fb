package replica

import (
	"encoding/binary"
	"hash/maphash"
	"slices"
	"sort"
	"strings"
)

// order has the cells of a table in the order of their keys. It is a B+ tree of two levels: a sorted list of leaves, each with a sorted
// list of slots. Two levels are enough, since a shard has only a small part of a map.
//
// Comparing with the key of a cell usually costs a cache miss. A slot therefore has a summary of its key, so that a lookup mostly reads only
// the cell that it returns, and the search for the place of a new key reads none.
type order struct {
	leaves []leaf
	keys   int
}

// leaf has some neighboring keys, and at least one.
type leaf struct {
	// fence is above all keys of earlier leaves, and not above any of this one. That of the first leaf is ignored.
	fence string
	// shared is the length of the beginning that this fence and the next have in common, and so all keys that the leaf may get.
	shared int
	slots  []slot
}

// slot has the address of a cell, and the summary of its key.
type slot struct {
	eighths uint32 // of the address, which allows for 32 GiB in one shard
	summary summary
}

// summary has three bytes of a key, which follow those that its leaf shares, and one byte of its hash. The three decide most comparisons.
// If they are equal in all keys of a leaf, the hash makes one lookup in eight read a second cell.
type summary uint32

const (
	// leafMax is the most slots of a leaf. A lookup scans them, but more leaves take more memory.
	leafMax = 64
	// leafStep is by how many slots a leaf grows. Doubling would leave a quarter of them unused.
	leafStep = 8
	// slotBytes is what a key takes on average, with its share of the leaf.
	slotBytes = 12
)

var seed = maphash.MakeSeed()

func (l *leaf) summarize(key string) summary {
	var bytes [4]byte
	copy(bytes[:3], key[l.shared:])
	bytes[3] = byte(maphash.String(seed, key))
	return summary(binary.BigEndian.Uint32(bytes[:]))
}

// head returns the bytes of the key. Of two keys in a leaf, the one with the lower head is the earlier.
func (s summary) head() summary { return s >> 8 }

func (s slot) cell() cell { return cell(s.eighths) * 8 }

// position is that of a slot, or the end of a leaf.
type position struct{ leaf, slot int }

func (o *order) cell(at position) cell { return o.leaves[at.leaf].slots[at.slot].cell() }

func (o *order) setCell(at position, c cell) {
	o.leaves[at.leaf].slots[at.slot].eighths = uint32(c / 8)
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
	l := &o.leaves[at.leaf]
	wanted := l.summarize(key)
	for i, s := range l.slots {
		if s.summary == wanted && cs.compareKey(s.cell(), key) == 0 {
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
	l := &o.leaves[at.leaf]
	wanted := l.summarize(key).head()
	at.slot = sort.Search(len(l.slots), func(i int) bool {
		if head := l.slots[i].summary.head(); head != wanted {
			return head > wanted
		}
		return cs.compareKey(l.slots[i].cell(), key) >= 0
	})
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
	l.slots = slices.Insert(l.slots, at.slot, slot{uint32(c / 8), l.summarize(key)})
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
	o.leaves = slices.Insert(o.leaves, i+1, leaf{fence, o.leaves[i].shared, slices.Clone(slots[half:])})
	o.renew(i, cs)
	o.renew(i+1, cs)
}

// renew adapts a leaf to its present fences, if there is such a leaf. The first and the last have only one fence, and share nothing.
func (o *order) renew(i int, cs *cells) {
	if i >= len(o.leaves) {
		return
	}
	l, shared := &o.leaves[i], 0
	if i > 0 && i+1 < len(o.leaves) {
		shared = commonLength(l.fence, o.leaves[i+1].fence)
	}
	if shared == l.shared {
		return
	}
	l.shared = shared
	for k, s := range l.slots {
		l.slots[k].summary = l.summarize(cs.key(s.cell()))
	}
}

// commonLength returns the length of the beginning that a key has in common with a later one.
func commonLength(earlier, later string) (n int) {
	for n < len(earlier) && earlier[n] == later[n] {
		n++
	}
	return n
}

// separator returns the shortest text that is above one key, and not above a later one.
func separator(earlier, later string) string {
	return strings.Clone(later[:commonLength(earlier, later)+1])
}

// remove removes a slot. It joins the leaf with a neighbor if the two would be at most half full.
func (o *order) remove(at position, cs *cells) {
	o.keys--
	i, l := at.leaf, &o.leaves[at.leaf]
	l.slots = slices.Delete(l.slots, at.slot, at.slot+1)
	fitsWith := func(other int) bool {
		return 0 <= other && other < len(o.leaves) && len(l.slots)+len(o.leaves[other].slots) <= leafMax/2
	}
	switch {
	case len(l.slots) == 0:
		o.leaves = slices.Delete(o.leaves, i, i+1)
		o.renew(max(i-1, 0), cs)
	case fitsWith(i - 1):
		o.join(i-1, cs)
	case fitsWith(i + 1):
		o.join(i, cs)
	case cap(l.slots)-len(l.slots) > 2*leafStep:
		l.slots = slices.Clone(l.slots)
	}
	if len(o.leaves) < cap(o.leaves)/4 {
		o.leaves = slices.Clone(o.leaves)
	}
}

// join makes one leaf of a leaf and the next.
func (o *order) join(i int, cs *cells) {
	o.leaves[i].slots = slices.Concat(o.leaves[i].slots, o.leaves[i+1].slots)
	o.leaves = slices.Delete(o.leaves, i+1, i+2)
	o.leaves[i].shared = -1 // the summaries of the two may begin at different bytes
	o.renew(i, cs)
}
