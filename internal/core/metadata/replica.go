package metadata

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// replica is one generation of an owner's metadata. All its writes up to [replica.version] are
// known.
type replica struct {
	generation wire.Generation
	// only is the write of an owner that has made just one, as many have. It is nil otherwise.
	only [1]wire.SignedEntry
	many *keys // nil up to version 1
}

// keys holds the writes of a generation that has more than one.
type keys struct {
	log []wire.SignedEntry // see [replica.log]
	// tags has a byte of the hash of each key of the log. A search reads these, and hardly any write. A map would
	// take 7 kB for a host with 20 services, on every member.
	tags       []byte
	tombstones int // in the log
	proof
}

// index returns where the write of a key is in the log; -1 if there is none.
func (k *keys) index(key []byte) int {
	tag := byte(hashKey(key))
	for i := 0; ; i++ {
		skipped := bytes.IndexByte(k.tags[i:], tag)
		if skipped < 0 {
			return -1
		}
		i += skipped
		if bytes.Equal(k.log[i].Key(), key) {
			return i
		}
	}
}

// insert adds a write, in the place of that of the same key.
func (k *keys) insert(e wire.SignedEntry) {
	if i := k.index(e.Key()); i >= 0 {
		if k.log[i].Tombstone() {
			k.tombstones--
		}
		delete(k.sums, k.log[i].Version())
		k.log, k.tags = slices.Delete(k.log, i, i+1), slices.Delete(k.tags, i, i+1)
	}
	if e.Tombstone() {
		k.tombstones++
	}
	at, _ := search(k.log, e.Version())
	k.log, k.tags = slices.Insert(k.log, at, e), slices.Insert(k.tags, at, byte(hashKey(e.Key())))
}

// log returns the newest write of each key, by version.
func (r *replica) log() []wire.SignedEntry {
	switch {
	case r.many != nil:
		return r.many.log
	case r.only[0] != nil:
		return r.only[:]
	}
	return nil
}

// version returns the version up to which all writes are known, which is that of the newest one.
func (r *replica) version() wire.Version {
	if log := r.log(); len(log) > 0 {
		return log[len(log)-1].Version()
	}
	return 0
}

// live returns how many keys have a value.
func (r *replica) live() int {
	switch {
	case r.many != nil:
		return len(r.many.log) - r.many.tombstones
	case r.only[0] == nil || r.only[0].Tombstone():
		return 0
	}
	return 1
}

// find returns the newest write of a key; nil if there is none.
func (r *replica) find(key string) wire.SignedEntry {
	if r.many != nil {
		if i := r.many.index([]byte(key)); i >= 0 {
			return r.many.log[i]
		}
	}
	if e := r.only[0]; e != nil && string(e.Key()) == key {
		return e
	}
	return nil
}

// value returns the value of a key; false if it has none.
func (r *replica) value(key string) ([]byte, bool) {
	e := r.find(key)
	if e == nil || e.Tombstone() {
		return nil, false
	}
	return e.Value(), true
}

// hasValue reports whether a key has a value.
func (r *replica) hasValue(key []byte) bool {
	_, has := r.value(string(key))
	return has
}

// lacks reports whether a write is newer than what is held of its key.
func (r *replica) lacks(e *wire.Entry) bool {
	if e.Version > r.version() {
		return true
	}
	if r.complete() {
		return false
	}
	held := r.find(string(e.Key))
	return held == nil || held.Version() < e.Version
}

// reserve makes room in an empty replica for the writes that are applied next.
func (r *replica) reserve(writes int) {
	if writes > 1 && r.version() == 0 {
		r.many = &keys{log: slices.Grow([]wire.SignedEntry(nil), writes), tags: slices.Grow([]byte(nil), writes)}
	}
}

// apply makes e the newest write of its key.
func (r *replica) apply(e wire.SignedEntry) {
	if r.many == nil && e.Version() == 1 {
		r.only[0] = e
		return
	}
	if r.many == nil {
		r.many = new(keys)
		if r.only[0] != nil {
			r.many.insert(r.only[0])
			r.only[0] = nil
		}
	}
	k := r.many
	k.doubtful = k.doubtful || e.Version() != r.version()+1
	k.signed = false
	k.insert(e)
}

// search returns where a version is, or would be, in a log.
func search(log []wire.SignedEntry, v wire.Version) (int, bool) {
	return slices.BinarySearchFunc(log, v, func(e wire.SignedEntry, v wire.Version) int { return cmp.Compare(e.Version(), v) })
}
