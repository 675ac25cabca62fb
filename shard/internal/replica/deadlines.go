package replica

import "github.com/hearsay-gossip/hearsay/internal/base/offheap"

// deadlines has the times at which the items of a table expire. It is a binary heap with the earliest first, and each cell has the index
// of its deadline.
type deadlines struct{ heap offheap.Buffer }

type deadline struct {
	at   uint64
	cell cell
}

const deadlineBytes = 16

func (ds *deadlines) len() int { return ds.heap.Len() / deadlineBytes }

func (ds *deadlines) get(i int) deadline {
	return deadline{ds.heap.Uint64(i * deadlineBytes), cell(ds.heap.Uint64(i*deadlineBytes + 8))}
}

func (ds *deadlines) put(i int, d deadline, cs *cells) {
	ds.heap.PutUint64(i*deadlineBytes, d.at)
	ds.heap.PutUint64(i*deadlineBytes+8, uint64(d.cell))
	cs.setDeadline(d.cell, i+1)
}

// first returns the earliest deadline.
func (ds *deadlines) first() (_ deadline, exists bool) {
	if ds.len() == 0 {
		return deadline{}, false
	}
	return ds.get(0), true
}

// countExpired returns the number of items, at an index of the heap and below it, of which all versions have expired.
func (ds *deadlines) countExpired(i int, now uint64, cs *cells) int {
	if i >= ds.len() {
		return 0
	}
	d := ds.get(i)
	if d.at > now {
		return 0
	}
	below := ds.countExpired(2*i+1, now, cs) + ds.countExpired(2*i+2, now, cs)
	if cs.hasOneVersion(d.cell) || cs.record(d.cell).Unexpired(now) == "" {
		return below + 1
	}
	return below
}

// set sets when the item of a cell expires; 0 means never. The cell may have moved since the last call.
func (ds *deadlines) set(c cell, at uint64, cs *cells) {
	i, count := cs.deadline(c)-1, ds.len()
	hasDeadline := i >= 0
	switch {
	case at != 0 && hasDeadline:
		ds.sift(i, deadline{at, c}, cs)
	case at != 0:
		ds.heap.Resize((count + 1) * deadlineBytes)
		ds.sift(count, deadline{at, c}, cs)
	case hasDeadline:
		last := ds.get(count - 1)
		ds.heap.Resize((count - 1) * deadlineBytes)
		cs.setDeadline(c, 0)
		if i < count-1 {
			ds.sift(i, last, cs)
		}
	}
}

// follow makes the deadline of a cell that has moved, if it has one, point to its new address.
func (ds *deadlines) follow(c cell, cs *cells) {
	if i := cs.deadline(c) - 1; i >= 0 {
		ds.put(i, deadline{ds.get(i).at, c}, cs)
	}
}

// sift fills the gap at an index with a deadline. It first moves the gap up or down to where that belongs.
func (ds *deadlines) sift(gap int, d deadline, cs *cells) {
	for gap > 0 {
		parent := (gap - 1) / 2
		above := ds.get(parent)
		if above.at <= d.at {
			break
		}
		ds.put(gap, above, cs)
		gap = parent
	}
	for child := 2*gap + 1; child < ds.len(); child = 2*gap + 1 {
		if child+1 < ds.len() && ds.get(child+1).at < ds.get(child).at {
			child++
		}
		below := ds.get(child)
		if d.at <= below.at {
			break
		}
		ds.put(gap, below, cs)
		gap = child
	}
	ds.put(gap, d, cs)
}
