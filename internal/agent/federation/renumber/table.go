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
	entryBytes  = 72
	recordBytes = 768
	// givenMin is how many indexes a record remembers, in addition to one for each item.
	givenMin = 32
	// stepMax bounds the step between two indexes that are ahead of the clock. The clock still catches up with a response
	// that changes a thousand times a second.
	stepMax = 1000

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

// Client is what a blocking query tells about its client. The zero value stands for any other read.
type Client struct {
	// Seen is the index that the client has received, perhaps from another agent or from an earlier run of this one.
	Seen uint64
	// Waited is how long the query has been blocked. An index that must overtake Seen grows by no more than this time,
	// and by a microsecond for each item.
	Waited time.Duration
}

// entry is the index that an item has got for some content, and the ModifyIndex with which that content last arrived.
type entry struct{ content, index, upstream uint64 }

// sighting is the index that any request has last given to some content of an item, and the first index of that content.
type sighting struct{ content, index, since uint64 }

// record is the last response to a request.
type record struct {
	status   int
	sum      uint64
	upstream uint64
	items    map[uint64]entry // by ID

	index     uint64 // no item has a larger one
	oldest    uint64 // no item has a smaller one
	numbering uint64 // changes with items
	used      uint64 // by [Table].calls

	// given has the latest indexes for which it is known what their clients have, in ascending order. Those from index
	// on stand for the last response.
	given []uint64
	// expired is the largest index that no longer fits into given. All indexes up to it count as the record's own, or
	// a slow client would see the indexes of unchanged items rise and fall again.
	expired uint64
	// ceiling is the largest index that any client is known to have. The next change gets a larger one.
	ceiling uint64
}

// give notes that an index stands for the last response.
func (r *record) give(index uint64) {
	r.ceiling = max(r.ceiling, index)
	if at, isGiven := slices.BinarySearch(r.given, index); !isGiven {
		r.given = slices.Insert(r.given, at, index)
	}
	if extra := len(r.given) - givenMin - len(r.items); extra > 0 {
		r.expired, r.given = max(r.expired, r.given[extra-1]), r.given[extra:]
	}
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
	// They differ only if the list needs a higher index to keep the order of writes.
	latest map[remoteItem]sighting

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
		records: make(map[Request]*record), latest: make(map[remoteItem]sighting), forgotten: make(map[bool]uint64), bytesMax: bytesMax / 2,
	}
}

// Number returns the index and the body that a client gets for a version of a response. The body is shared, and never changes.
//
// The index equals c.Seen if the client has this response. It is lower if the client may have another one and has not
// waited yet, or if no agent can have given c.Seen.
func (t *Table) Number(now time.Time, req Request, c Client, v *Version) (index uint64, body []byte) {
	if !req.isPlausible(now, c.Seen, v) {
		c = Client{}
	}
	r := t.refresh(now, &req, c.Seen, v)
	_, isGiven := slices.BinarySearch(r.given, c.Seen)
	isBehind := (isGiven || c.Seen <= r.expired) && c.Seen < r.index
	switch {
	case c.Seen < r.oldest, c.Seen == r.index, isBehind: // the record's own indexes show all that the client lacks
		return r.index, r.body(v)
	case c.Seen < r.index: // the client may lack any item
		index = r.index
		if index-c.Seen < v.writes() {
			index += v.writes()
		}
	case isGiven, v.markedFrom(c.Seen) == c.Seen: // the client has this response
		index = c.Seen
	case c.Waited == 0: // the client may have a change that has yet to arrive here
		return r.index, r.body(v)
	default: // the index must not get further ahead of the clock, so a short wait may not reach the mark
		least := c.Seen + v.writes()
		index = min(v.markedFrom(least), least+max(span(c.Waited), 1)-1)
	}
	r.give(index)
	return index, v.allUpTo(index)
}

// refresh returns the record of a request, with a version as its last response. Later changes get an index above seen.
func (t *Table) refresh(now time.Time, req *Request, seen uint64, v *Version) *record {
	t.calls++
	r := t.records[*req]
	if r == nil {
		r = &record{ceiling: max(t.forgotten[req.IsKV], firstIndex(now, v))}
		t.records[*req] = r
		t.bytes += req.size()
	}
	r.used = t.calls
	floor := max(r.ceiling, seen, v.highest)
	switch {
	case r.status != v.status || r.sum != v.sum:
		t.update(req, r, v, t.next(now, floor))
		t.makeRoom()
	case !v.isKnown && v.upstream != r.upstream:
		// An index also covers what the body does not show, such as the values in a list of keys.
		r.upstream = v.upstream
		if !hasPairs(v) {
			r.index = t.next(now, floor)
		}
	}
	v.isKnown = true
	r.give(r.index)
	r.ceiling = max(r.ceiling, seen)
	return r
}

// body returns the body of the last response with the record's own indexes.
func (r *record) body(v *Version) []byte {
	if v.numbering != r.numbering {
		v.numbered, v.numbering = v.with(func(it *item) uint64 { return r.items[it.id].index }), r.numbering
	}
	return v.numbered
}

func hasPairs(v *Version) bool { return len(v.items) > 0 && v.items[0].isPair }

func indexAt(now time.Time) uint64 { return uint64(max(now.Unix(), 1))<<secondBits + microsOf(now) }

// span returns how much the clock's index grows in a time.
func span(d time.Duration) uint64 {
	return uint64(d/time.Second)<<secondBits + uint64(d%time.Second/time.Microsecond)
}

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
	return index <= max(indexAt(now), v.highest)+span(lead)
}

// next returns an index above floor that is not below the clock.
func (t *Table) next(now time.Time, floor uint64) uint64 {
	t.last = max(t.last+1, indexAt(now))
	if t.last > floor {
		return t.last
	}
	// Other agents may count from the same floor, and equal steps would give their responses the same indexes.
	// With these steps, that still happens about once in stepMax times.
	return floor + 1 + microsOf(now)%stepMax
}

// update makes a version with another body the last response to a request. Changed items get indexes in the order of
// their writes: the index that another request has given them if it fits that order, and otherwise fresh or a larger one.
func (t *Table) update(req *Request, r *record, v *Version, fresh uint64) {
	items := make(map[uint64]entry, len(v.items))
	var changed []*item
	for i := range v.items {
		it := &v.items[i]
		latest := t.latest[remoteItem{req.Datacenter, it.id}]
		fresh = max(fresh, latest.index+1) // another request may have taken an item further ahead of the clock
		if r.isUnchanged(it, latest) {
			items[it.id] = entry{it.content, r.items[it.id].index, it.modified.value}
		} else {
			changed = append(changed, it)
		}
	}
	top := r.ceiling // the largest index so far
	for write := range byWrite(changed) {
		below := top
		for _, it := range write {
			e := t.latest[remoteItem{req.Datacenter, it.id}]
			if e.content != it.content || e.index <= below {
				e.index = max(fresh, below+1)
			}
			items[it.id], top = entry{it.content, e.index, it.modified.value}, max(top, e.index)
		}
	}
	switch {
	case hasPairs(v) && req.OneKey:
		r.index = items[v.items[0].id].index
	case hasPairs(v) && len(changed) == 0 && len(items) == len(r.items): // another gateway has sent the same pairs
	default:
		r.index = max(fresh, top)
	}
	r.oldest = fresh
	for id, e := range items {
		key, since := remoteItem{req.Datacenter, id}, e.index
		if latest := t.latest[key]; latest.content == e.content {
			since = min(since, latest.since)
		}
		t.latest[key], r.oldest = sighting{e.content, e.index, since}, min(r.oldest, e.index)
	}
	t.bytes += (len(items) - len(r.items)) * entryBytes
	r.status, r.sum, r.upstream, r.items, r.numbering = v.status, v.sum, v.upstream, items, t.calls
}

// isUnchanged reports whether an item keeps the index that it has in the last response.
func (r *record) isUnchanged(it *item, latest sighting) bool {
	switch own := r.items[it.id]; {
	case own.content != it.content:
		return false
	case own.upstream == it.modified.value:
		return true
	}
	// Either another gateway has sent the item, or it has changed and changed back. Another request may have seen that.
	return latest.index == 0 || (latest.content == it.content && latest.since <= r.ceiling)
}

// makeRoom drops the records that were used longest ago, until a quarter of the room is free. The last one always stays.
func (t *Table) makeRoom() {
	if len(t.latest)*entryBytes > t.bytesMax {
		t.latest = make(map[remoteItem]sighting)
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
		t.forgotten[req.IsKV] = max(t.forgotten[req.IsKV], r.ceiling)
		delete(t.records, req)
	}
}
