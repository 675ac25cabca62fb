package replica

import (
	"maps"
	"math/bits"

	"github.com/hearsay-gossip/hearsay/internal/base/offheap"
	"github.com/hearsay-gossip/hearsay/shard/internal/field"
)

// cell is the address of an item in the memory of a table. It is a multiple of 8.
//
//	width
//	8      the rank; see rank.go
//	4      the index of the item's deadline plus 1, or 0
//	       the item
//	       padding to the next size; see [cellSize]
type cell int

const (
	rankAt     = 0
	deadlineAt = 8
	itemAt     = 12
)

const (
	// holesShare bounds the holes at an eighth of the cells in use. At worst, compactions then move eight bytes for each byte that is freed.
	holesShare = 8
	// holesMin is what the holes of a small table may take in any case, so that it is not compacted for each deletion.
	holesMin = 1 << 10
)

// cells is the memory for the items of a table. A removed item leaves a hole, which the next item of that size fills. Steady work thus
// moves nothing, and the table needs a compaction only if it shrinks, or if the sizes of its items change.
type cells struct {
	memory offheap.Buffer
	used   int // the bytes of all cells; the rest of the memory is holes
	// holes has the first hole of each size. In place of a rank, a hole has the address of the next one, or noHole.
	holes map[int]cell
}

const noHole cell = 1

// cellSize returns the size of the cell for an item of some length. There are 32 sizes between two powers of 2, so that the padding of
// a large item is at most 3 %, and similar items fit each other's holes.
func cellSize(itemLength int) int {
	size := itemAt + itemLength
	step := max(8, 1<<bits.Len(uint(size))>>6)
	return (size + step - 1) &^ (step - 1)
}

func (cs *cells) clone() cells { return cells{cs.memory.Clone(), cs.used, maps.Clone(cs.holes)} }

// isSparse reports whether the holes take more than they may.
func (cs *cells) isSparse() bool { return cs.memory.Len()-cs.used > max(cs.used/holesShare, holesMin) }

// add returns a new cell with an item, and without a rank or a deadline.
func (cs *cells) add(item Item) cell {
	size := cellSize(len(item))
	c, isHole := cs.holes[size]
	if !isHole {
		c = cell(cs.memory.Len())
		cs.memory.Resize(int(c) + size)
	} else if next := cell(cs.rank(c)); next != noHole {
		cs.holes[size] = next
	} else {
		delete(cs.holes, size)
	}
	cs.used += size
	cs.setRank(c, 0)
	cs.setDeadline(c, 0)
	cs.memory.Write(int(c)+itemAt, string(item))
	return c
}

// replace gives a cell another item. It returns another cell, with the same rank and deadline, if the item needs another size.
func (cs *cells) replace(old cell, item Item) cell {
	if cellSize(len(item)) == cs.size(old) {
		cs.memory.Write(int(old)+itemAt, string(item))
		return old
	}
	c := cs.add(item)
	cs.setRank(c, cs.rank(old))
	cs.setDeadline(c, cs.deadline(old))
	cs.remove(old)
	return c
}

// remove turns a cell into a hole.
func (cs *cells) remove(c cell) {
	size := cs.size(c)
	next, hasNext := cs.holes[size]
	if !hasNext {
		next = noHole
	}
	if cs.holes == nil {
		cs.holes = map[int]cell{}
	}
	cs.setRank(c, uint64(next))
	cs.holes[size] = c
	cs.used -= size
}

// adopt copies a cell of other memory behind the cells in use. There must be room for it, and no holes.
func (cs *cells) adopt(source *cells, from cell) cell {
	c, size := cell(cs.used), source.size(from)
	cs.memory.Copy(int(c), &source.memory, int(from), size)
	cs.used += size
	return c
}

// text returns the place of the text whose length is at an offset.
func (cs *cells) text(lengthAt int) (at, length int) {
	n, at := cs.memory.Uvarint(lengthAt)
	return at, int(n)
}

func (cs *cells) keyPlace(c cell) (at, length int) { return cs.text(int(c) + itemAt) }

func (cs *cells) recordPlace(c cell) (at, length int) {
	at, length = cs.keyPlace(c)
	return cs.text(at + length)
}

// hasOneVersion reports whether the first version of a cell's record is its last. It copies no value; see [appendVersionHead].
func (cs *cells) hasOneVersion(c cell) bool {
	const writerBytes, numbers = 8, 3 // which come before the value
	start, length := cs.recordPlace(c)
	at := start + writerBytes
	for range numbers {
		_, at = cs.memory.Uvarint(at)
	}
	valueAt, valueLength := cs.text(at)
	return valueAt+valueLength == start+length
}

func (cs *cells) itemLength(c cell) int {
	at, length := cs.recordPlace(c)
	return at + length - (int(c) + itemAt)
}

func (cs *cells) size(c cell) int { return cellSize(cs.itemLength(c)) }

// compareKey compares the key of a cell with another key.
func (cs *cells) compareKey(c cell, key string) int {
	at, length := cs.keyPlace(c)
	return cs.memory.Compare(at, length, key)
}

func (cs *cells) key(c cell) string    { return cs.memory.Text(cs.keyPlace(c)) }
func (cs *cells) record(c cell) Record { return Record(cs.memory.Text(cs.recordPlace(c))) }
func (cs *cells) item(c cell) Item     { return Item(cs.memory.Text(int(c)+itemAt, cs.itemLength(c))) }

// bareItem returns the item of a cell without reading its values; see [Replica.StepBare].
func (cs *cells) bareItem(c cell) Item {
	record := make([]byte, 0, versionHeadMax)
	at, length := cs.recordPlace(c)
	for end := at + length; at < end; {
		head := cs.memory.Text(at, min(versionHeadMax, end-at))
		in := field.Reader[string]{Rest: head}
		v := Version{Dot: Dot{in.ID(), in.Number()}, Written: in.Number(), Expires: in.Number()}
		valueLength := in.Index()
		at += len(head) - len(in.Rest) + valueLength
		v.Written = 0
		record = appendVersionHead(record, v, 0)
	}
	return build(cs.key(c), record, nil)
}

func (cs *cells) rank(c cell) uint64          { return cs.memory.Uint64(int(c) + rankAt) }
func (cs *cells) setRank(c cell, rank uint64) { cs.memory.PutUint64(int(c)+rankAt, rank) }

func (cs *cells) deadline(c cell) int       { return int(cs.memory.Uint32(int(c) + deadlineAt)) }
func (cs *cells) setDeadline(c cell, n int) { cs.memory.PutUint32(int(c)+deadlineAt, uint32(n)) }
