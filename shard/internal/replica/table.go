package replica

// table has the items of a copy. It finds them by key, in the order of their keys, and by their expiry. Unlike a Go map, it knows how much
// memory it takes, gives that back when it shrinks, can be sampled for an eviction, and shares most of its memory with its clones.
//
// Each item lies in a cell outside Go's heap, and the other parts refer to it by the cell's address.
type table struct {
	cells     cells
	order     order
	deadlines deadlines
}

// bytes returns the memory that counts towards a limit. It follows from the items alone, so equal copies count the same, and each deletion
// makes room. It leaves out the holes between the cells, which add an eighth at most.
func (t *table) bytes() int64 {
	return int64(t.cells.used) + int64(t.order.keys)*slotBytes + int64(t.deadlines.heap.Len())
}

func (t *table) clone() table {
	return table{t.cells.clone(), t.order.clone(), deadlines{t.deadlines.heap.Clone()}}
}

func (t *table) free() {
	t.cells.memory.Free()
	t.deadlines.heap.Free()
	*t = table{}
}

// find returns the position of a key, which is valid until the table changes.
func (t *table) find(key string) (at position, found bool) { return t.order.find(key, &t.cells) }

// search returns the position that a key has, or else the one that it would get.
func (t *table) search(key string) position { return t.order.search(key, &t.cells) }

// keyFrom returns the first key at or behind a position.
func (t *table) keyFrom(at position) (key string, found bool) {
	at, found = t.order.from(at)
	if !found {
		return "", false
	}
	return t.cells.key(t.order.cell(at)), true
}

// set replaces the item of a key, or removes the key if the item has no record.
func (t *table) set(item Item) {
	key, record := item.Split()
	at, found := t.find(key)
	switch {
	case record == "" && !found:
		return
	case record == "":
		c := t.order.cell(at)
		t.deadlines.set(c, 0, &t.cells)
		t.order.remove(at, &t.cells)
		t.cells.remove(c)
	case found:
		c := t.cells.replace(t.order.cell(at), item)
		t.order.setCell(at, c)
		t.deadlines.set(c, record.expiry(), &t.cells)
	default:
		c := t.cells.add(item)
		t.order.insert(t.search(key), key, c, &t.cells)
		t.deadlines.set(c, record.expiry(), &t.cells)
	}
	switch {
	case t.order.keys == 0:
		t.free()
	case t.cells.isSparse():
		t.compact()
	}
}

// compact moves all items to new cells without holes, in the order of their keys.
func (t *table) compact() {
	var dense cells
	dense.memory.Resize(t.cells.used)
	for at, found := t.order.from(position{}); found; at, found = t.order.from(position{at.leaf, at.slot + 1}) {
		c := dense.adopt(&t.cells, t.order.cell(at))
		t.order.setCell(at, c)
		t.deadlines.follow(c, &dense)
	}
	t.cells.memory.Free()
	t.cells = dense
}
