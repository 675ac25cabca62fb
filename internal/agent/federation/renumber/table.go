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

	// keysLead and catalogLead are how far a client's index may be ahead of the clock and of the remote indexes. A higher
	// one is ignored, because it would raise the indexes of other clients too. Keys are ahead only by the difference between
	// two clocks, whereas each restart of a remote agent can add an hour to the indexes of its catalog.
	keysLead, catalogLead = time.Minute, 7 * 24 * time.Hour
)

// Request identifies the reads that get the same responses.
type Request struct {
	Datacenter, Path, Query string
	// Reader stands for the tokens that have the same rights.
	Reader string
	// IsKV is set for all reads of the KV store.
	IsKV bool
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

	last uint64 // the clock at the last call of next, which makes it unique
	// forgotten has the largest index of a dropped record by [Request].IsKV, so that the catalog cannot move keys ahead of the clock.
	forgotten map[bool]uint64
	calls     uint64
	bytes     int // of records
	bytesMax  int
}

// New returns an empty table that takes about bytesMax of memory at most.
func New(bytesMax int) *Table {
	return &Table{
		records: make(map[Request]*record), latest: make(map[remoteItem]entry), forgotten: make(map[bool]uint64), bytesMax: bytesMax / 2,
	}
}

// Number returns the index and the body that a client gets for a version of a response. The body is shared, and never changes.
// The client has received the index seen before, perhaps from an earlier run of the agent. It is 0 if that is unknown.
func (t *Table) Number(now time.Time, req Request, seen uint64, v *Version) (index uint64, body []byte) {
	t.calls++
	r := t.records[req]
	if r == nil {
		r = &record{index: max(t.forgotten[req.IsKV], firstIndex(now, v))}
		t.records[req] = r
		t.bytes += req.size()
	}
	r.used = t.calls
	switch {
	case seen > r.index && req.isPlausible(now, seen, v): // what the client has is unknown, so all items count as changed
		t.bytes -= len(r.items) * entryBytes
		r.index, r.items = seen, nil
		fallthrough
	case r.status != v.status || r.sum != v.sum:
		t.update(now, &req, r, v)
		t.makeRoom()
	case !v.isKnown && v.upstream != r.upstream:
		// An index also covers what the body does not show, such as the values in a list of keys.
		r.upstream = v.upstream
		if !hasPairs(v) {
			r.index = t.next(now, r, v)
		}
	}
	v.isKnown = true
	if v.numbering != r.numbering {
		v.numbered, v.numbering = v.with(r.items), r.numbering
	}
	return r.index, v.numbered
}

func hasPairs(v *Version) bool { return len(v.items) > 0 && v.items[0].isPair }

func indexAt(now time.Time) uint64 { return uint64(max(now.Unix(), 1))<<secondBits + microsOf(now) }

func microsOf(now time.Time) uint64 { return uint64(now.Nanosecond() / 1000) }

// firstIndex returns the index that a client may have received from an agent that passes the remote indexes on.
// If those are ahead of the clock, they may stay the same while an item changes. It then adds the microseconds, so that
// two runs of the agent do not give the same index to different responses.
func firstIndex(now time.Time, v *Version) uint64 {
	if v.highest > indexAt(now) {
		return v.highest + microsOf(now)
	}
	return v.highest
}

// isPlausible reports whether an agent can have given an index to a request.
func (r *Request) isPlausible(now time.Time, index uint64, v *Version) bool {
	lead := catalogLead
	if r.IsKV {
		lead = keysLead
	}
	return index <= max(indexAt(now), v.highest)+uint64(lead/time.Second)<<secondBits
}

// next returns an index above all earlier ones of a record, and not below the clock or the remote indexes.
func (t *Table) next(now time.Time, r *record, v *Version) uint64 {
	t.last = max(t.last+1, indexAt(now))
	return max(t.last, r.index+1, v.highest)
}

// update makes a version with another body the last response to a request.
func (t *Table) update(now time.Time, req *Request, r *record, v *Version) {
	fresh := t.next(now, r, v)
	for i := range v.items { // another request may have taken an item further ahead of the clock
		fresh = max(fresh, t.latest[remoteItem{req.Datacenter, v.items[i].id}].index+1)
	}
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
		t.forgotten[req.IsKV] = max(t.forgotten[req.IsKV], r.index)
		delete(t.records, req)
	}
}
