package renumber

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

const (
	// secondBits is the same as for the indexes of local reads.
	secondBits = 20
	// entryBytes and recordBytes are roughly the memory that an item and a request take.
	entryBytes  = 64
	recordBytes = 512
)

// Request identifies the reads that get the same responses.
type Request struct {
	Datacenter, Path, Query string
	// Reader stands for the tokens that have the same rights.
	Reader string
	// OneKey is set for the read of a single key, whose ModifyIndex clients pass as the index to wait on.
	OneKey bool
}

func (r *Request) size() int { return recordBytes + len(r.Path) + len(r.Query) + len(r.Reader) }

// entry is the index that an item has got for some content.
type entry struct{ content, index uint64 }

// record is the last response to a request.
type record struct {
	status   int
	sum      uint64
	upstream uint64
	items    map[uint64]entry // by ID

	index     uint64 // no item has a larger one
	numbering uint64 // changes with items
	used      uint64 // by [Table].calls
}

// remoteItem identifies an item among those of all datacenters.
type remoteItem struct {
	datacenter string
	id         uint64
}

// Table chooses the indexes of one agent. It is not safe for concurrent use.
type Table struct {
	records map[Request]*record
	// latest has what any response has last shown of an item, so that a list and a single read agree on its index.
	latest map[remoteItem]entry

	last      uint64 // no index is larger
	forgotten uint64 // the largest index of a record that was dropped
	calls     uint64
	bytes     int // of records
	bytesMax  int
}

// New returns an empty table that takes about bytesMax of memory at most.
func New(bytesMax int) *Table {
	return &Table{records: make(map[Request]*record), latest: make(map[remoteItem]entry), bytesMax: bytesMax / 2}
}

// Number returns the index and the body that a client gets for a version of a response. The body is shared, and never changes.
func (t *Table) Number(now time.Time, req Request, v *Version) (index uint64, body []byte) {
	t.calls++
	r := t.records[req]
	if r == nil {
		r = &record{index: t.forgotten}
		t.records[req] = r
		t.bytes += req.size()
	}
	r.used = t.calls
	switch {
	case r.status != v.status || r.sum != v.sum:
		t.update(now, &req, r, v)
		t.makeRoom()
	case !v.isKnown && v.upstream != r.upstream:
		// An index also covers what the body does not show, such as the values in a list of keys.
		r.upstream = v.upstream
		if !hasPairs(v) {
			r.index = t.next(now)
		}
	}
	v.isKnown = true
	if v.numbering != r.numbering {
		v.numbered, v.numbering = v.with(r.items), r.numbering
	}
	return r.index, v.numbered
}

func hasPairs(v *Version) bool { return len(v.items) > 0 && v.items[0].isPair }

// next returns an index above all earlier ones.
func (t *Table) next(now time.Time) uint64 {
	t.last = max(t.last+1, uint64(max(now.Unix(), 1))<<secondBits+uint64(now.Nanosecond()/1000))
	return t.last
}

// update makes a version with another body the last response to a request.
func (t *Table) update(now time.Time, req *Request, r *record, v *Version) {
	fresh := t.next(now)
	items := make(map[uint64]entry, len(v.items))
	for i := range v.items {
		it := &v.items[i]
		key := remoteItem{req.Datacenter, it.id}
		e := entry{it.content, cmp.Or(r.keptIndex(it, t.latest[key]), fresh)}
		items[it.id], t.latest[key] = e, e
	}
	switch {
	case hasPairs(v) && req.OneKey:
		r.index = items[v.items[0].id].index
	case hasPairs(v) && maps.Equal(items, r.items): // another gateway has sent the same pairs
	default:
		r.index = fresh
	}
	t.bytes += (len(items) - len(r.items)) * entryBytes
	r.status, r.sum, r.upstream, r.items, r.numbering = v.status, v.sum, v.upstream, items, t.calls
}

// keptIndex returns the index that an item can keep, or 0 if it needs a new one.
func (r *record) keptIndex(it *item, latest entry) uint64 {
	switch {
	case latest.index != 0 && latest.content != it.content:
		return 0
	case latest.index > r.index: // another request has seen the change first
		return latest.index
	case r.items[it.id].content == it.content:
		return r.items[it.id].index
	}
	return 0
}

// makeRoom drops the records that were used longest ago, until a quarter of the room is free. The last one always stays.
func (t *Table) makeRoom() {
	if len(t.latest)*entryBytes > t.bytesMax {
		t.latest = make(map[remoteItem]entry)
	}
	if t.bytes <= t.bytesMax {
		return
	}
	byUse := slices.SortedFunc(maps.Keys(t.records), func(a, b Request) int { return cmp.Compare(t.records[a].used, t.records[b].used) })
	for _, req := range byUse[:len(byUse)-1] {
		if t.bytes <= t.bytesMax/4*3 {
			return
		}
		r := t.records[req]
		t.bytes -= req.size() + len(r.items)*entryBytes
		t.forgotten = max(t.forgotten, r.index)
		delete(t.records, req)
	}
}
