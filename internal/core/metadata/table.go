package metadata

import (
	"github.com/hearsay-gossip/hearsay/internal/base/index"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// table holds what is known of each owner, this node included.
type table struct {
	own    *owner
	owners index.Index[owner]
	hash   uint64 // the share of all metadata in the root
}

// owner is one member's metadata as known here. Each node has one for each member, so its size
// matters; TestSizeOfAnOwner bounds it.
type owner struct {
	id      member.NodeID
	current replica
	missing *missing // nil for most owners
}

// missing says what this node does about writes of an owner that have not arrived.
type missing struct {
	// next is a newer generation of which a part has arrived; nil if there is none. It replaces
	// the current one when it is complete, so that readers never see a part of it.
	next     *replica
	askAfter member.Time // do not ask for missing writes before this time
}

// next returns the newer generation of which a part has arrived; nil if there is none.
func (o *owner) next() *replica {
	if o.missing == nil {
		return nil
	}
	return o.missing.next
}

// miss returns o.missing, and allocates it if needed.
func (o *owner) miss() *missing {
	if o.missing == nil {
		o.missing = new(missing)
	}
	return o.missing
}

// hash returns the share of an owner in the root.
func (o *owner) hash() uint64 {
	return wire.HashMetadata(o.id, o.current.generation, o.current.version())
}

// find returns what is known of an owner; nil if that is nothing.
func (t *table) find(id member.NodeID) *owner {
	return t.owners.Find(index.HashID(id), func(o *owner) bool { return o.id == id })
}

func (t *table) ownerOf(id member.NodeID) *owner {
	o := t.find(id)
	if o == nil {
		o = &owner{id: id}
		t.owners.Add(index.HashID(id), o)
	}
	return o
}

// Hash returns the share of all metadata in the root.
func (t *table) Hash() uint64 { return t.hash }

// AddToBuckets adds the share of each owner to the hash of its bucket.
func (t *table) AddToBuckets(hashes []uint64) {
	for o := range t.owners.From(0) {
		hashes[wire.Bucket(o.id, len(hashes))] ^= o.hash()
	}
}

// Stamp returns the generation and the version up to which an owner's metadata is known; 0, 0 if
// nothing is.
func (t *table) Stamp(id member.NodeID) (wire.Generation, wire.Version) {
	if o := t.find(id); o != nil {
		if v := o.current.version(); v > 0 {
			return o.current.generation, v
		}
	}
	return 0, 0
}

// Lookup returns the value of a key of an owner. The value is shared.
func (t *table) Lookup(id member.NodeID, key string) ([]byte, bool) {
	o := t.find(id)
	if o == nil {
		return nil, false
	}
	return o.current.value(key)
}

// Each calls visit for each key of an owner that has a value, oldest write first. The values
// are shared.
func (t *table) Each(id member.NodeID, visit func(key string, value []byte)) {
	o := t.find(id)
	if o == nil {
		return
	}
	for _, e := range o.current.log() {
		if !e.Tombstone() {
			visit(string(e.Key()), e.Value())
		}
	}
}

// Len returns how many keys of an owner have a value.
func (t *table) Len(id member.NodeID) int {
	if o := t.find(id); o != nil {
		return o.current.live()
	}
	return 0
}
