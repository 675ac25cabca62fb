package replica

import (
	"container/heap"
	"hash/maphash"
	"math/bits"
	"slices"
	"sync"
)

// table has the items of a copy. Unlike a Go map, it knows how much memory it takes, gives that back when it shrinks, can
// be sampled for an eviction, and is cloned by copying three slices.
type table struct {
	entries []entry
	// slots is a hash table with linear probing. A slot has the index of an entry plus 1, or 0. Its length is a power of 2,
	// and at least a third of it is free.
	slots     []uint32
	deadlines []deadline // a heap, with the earliest first
	itemBytes int64
}

type entry struct {
	item     Item
	hash     uint32
	deadline uint32 // its index in deadlines plus 1, or 0
	used     uint64 // see [Replica.Use]
}

type deadline struct {
	at    uint64
	entry uint32
}

// The sizes of the types above, with 64 bits.
const (
	entryBytes    = 32
	slotBytes     = 4
	deadlineBytes = 16
)

var seed = maphash.MakeSeed()

func hashOf(key string) uint32 { return uint32(maphash.String(seed, key)) }

func (t *table) bytes() int64 {
	return t.itemBytes + int64(cap(t.entries)*entryBytes+cap(t.slots)*slotBytes+cap(t.deadlines)*deadlineBytes)
}

func (t *table) clone() table {
	return table{slices.Clone(t.entries), slices.Clone(t.slots), slices.Clone(t.deadlines), t.itemBytes}
}

// find returns the entry of a key, or nil. The pointer is valid until the table changes.
func (t *table) find(key string) *entry {
	if at, found := t.slotOf(key, hashOf(key)); found {
		return &t.entries[t.slots[at]-1]
	}
	return nil
}

// slotOf returns the slot that a key has, or else the one that it would get.
func (t *table) slotOf(key string, hash uint32) (at uint32, found bool) {
	if len(t.slots) == 0 {
		return 0, false
	}
	mask := uint32(len(t.slots) - 1)
	for at = hash & mask; t.slots[at] != 0; at = (at + 1) & mask {
		if e := &t.entries[t.slots[at]-1]; e.hash == hash && e.item.Key() == key {
			return at, true
		}
	}
	return at, false
}

// set replaces the item of a key, or removes the key if the item has no record.
func (t *table) set(item Item) {
	key, record := item.Split()
	hash := hashOf(key)
	at, found := t.slotOf(key, hash)
	if record == "" {
		if found {
			t.remove(at)
		}
		return
	}
	if !found {
		if 3*(len(t.entries)+1) > 2*len(t.slots) {
			t.rehash()
			at, _ = t.slotOf(key, hash)
		}
		t.entries = append(t.entries, entry{hash: hash})
		t.slots[at] = uint32(len(t.entries))
	}
	i := t.slots[at] - 1
	e := &t.entries[i]
	t.itemBytes += allocated(len(item)) - allocated(len(e.item))
	e.item = item
	t.schedule(i, record.expiry())
}

// remove removes the entry of a slot, and moves the last entry into its place.
func (t *table) remove(at uint32) {
	i := t.slots[at] - 1
	t.schedule(i, 0)
	t.itemBytes -= allocated(len(t.entries[i].item))
	t.free(at)
	last := uint32(len(t.entries) - 1)
	if moved := t.entries[last]; i != last {
		at, _ := t.slotOf(moved.item.Key(), moved.hash)
		t.slots[at], t.entries[i] = i+1, moved
		if moved.deadline != 0 {
			t.deadlines[moved.deadline-1].entry = i
		}
	}
	t.entries[last] = entry{}
	t.entries = t.entries[:last]
	switch {
	case last == 0:
		*t = table{}
	case len(t.entries) < cap(t.entries)/4:
		t.entries, t.deadlines = slices.Clone(t.entries), slices.Clone(t.deadlines)
		t.rehash()
	}
}

// free empties a slot, and moves up the entries behind it that a search would no longer reach.
func (t *table) free(gap uint32) {
	mask := uint32(len(t.slots) - 1)
	for at := (gap + 1) & mask; t.slots[at] != 0; at = (at + 1) & mask {
		home := t.entries[t.slots[at]-1].hash
		if (at-home)&mask >= (at-gap)&mask {
			t.slots[gap], gap = t.slots[at], at
		}
	}
	t.slots[gap] = 0
}

// rehash makes new slots, with room for at least one more entry.
func (t *table) rehash() {
	t.slots = make([]uint32, 1<<bits.Len(uint(len(t.entries)+1)*3/2))
	mask := uint32(len(t.slots) - 1)
	for i := range t.entries {
		at := t.entries[i].hash & mask
		for t.slots[at] != 0 {
			at = (at + 1) & mask
		}
		t.slots[at] = uint32(i + 1)
	}
}

// schedule sets when an entry expires; 0 means never.
func (t *table) schedule(i uint32, at uint64) {
	e := &t.entries[i]
	switch {
	case at != 0:
		if e.deadline == 0 {
			t.deadlines = append(t.deadlines, deadline{entry: i})
			e.deadline = uint32(len(t.deadlines))
		}
		t.deadlines[e.deadline-1].at = at
		heap.Fix((*byDeadline)(t), int(e.deadline-1))
	case e.deadline != 0:
		heap.Remove((*byDeadline)(t), int(e.deadline-1))
		e.deadline = 0
	}
}

// byDeadline is the heap of deadlines. It keeps the entries pointing to them.
type byDeadline table

func (h *byDeadline) Len() int           { return len(h.deadlines) }
func (h *byDeadline) Less(a, b int) bool { return h.deadlines[a].at < h.deadlines[b].at }
func (h *byDeadline) Push(any)           { panic("schedule appends deadlines itself, which allocates nothing") }

func (h *byDeadline) Swap(a, b int) {
	h.deadlines[a], h.deadlines[b] = h.deadlines[b], h.deadlines[a]
	h.entries[h.deadlines[a].entry].deadline = uint32(a + 1)
	h.entries[h.deadlines[b].entry].deadline = uint32(b + 1)
}

func (h *byDeadline) Pop() any {
	h.deadlines = h.deadlines[:len(h.deadlines)-1]
	return nil
}

// Go rounds an allocation up to one of a few size classes, or beyond the largest to whole pages.
const (
	largestClass = 32 << 10
	pageBytes    = 8 << 10
)

// sizeClasses asks the allocator for its classes, which a slice gets as its capacity.
var sizeClasses = sync.OnceValue(func() (classes []int) {
	for size := 0; size < largestClass; {
		classes = append(classes, size)
		size = cap(slices.Grow([]byte(nil), size+1))
	}
	return classes
})

// allocated returns the memory that a string of some length takes.
func allocated(length int) int64 {
	classes := sizeClasses()
	if i, _ := slices.BinarySearch(classes, length); i < len(classes) {
		return int64(classes[i])
	}
	return int64(length+pageBytes-1) / pageBytes * pageBytes
}
