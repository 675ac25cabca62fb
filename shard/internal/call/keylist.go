package call

import (
	"cmp"
	"hash/maphash"
	"slices"
	"strings"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
)

// keyList has the keys of a mirror in the order of their last changes, which it numbers from 1. A reader thus needs only the number up to
// which it has come, and finds each key once however often that has changed since.
//
// A value stays only until all readers have got it, and a key that is gone only until all have been told.
type keyList struct {
	byShard []map[string]*listed // so that the move of one shard costs only its own keys
	present chain
	gone    chain
	// valued is the first present key that may have its value, or nil. No earlier one has its value.
	valued *listed
	last   uint64 // the number of the last change

	listSizes
	total *listSizes // of all lists of the member
}

// listSizes is the memory that lists take.
type listSizes struct {
	keyBytes   int64
	goneBytes  int64 // the part of keyBytes for the keys that are gone
	valueBytes int64
}

func (s *listSizes) add(growth listSizes) {
	s.keyBytes += growth.keyBytes
	s.goneBytes += growth.goneBytes
	s.valueBytes += growth.valueBytes
}

func newKeyList(shards int, total *listSizes) keyList {
	return keyList{byShard: make([]map[string]*listed, shards), total: total}
}

// listed is a key of a list.
type listed struct {
	key        string // it never changes, so it may be read without a lock
	tag        uint64 // the hash of the entry's tag
	value      *value // nil if the key is gone, or the value has been dropped or was not fetched
	added      uint64 // the number of the change that has added the key
	changed    uint64 // the number of its last change
	prev, next *listed
	listing    uint32 // the number of the last listing that has had the key
	shard      uint16
	kind       ChangeKind
}

// value is an entry, or the reason why its concurrent values could not be merged.
type value struct {
	message.Entry
	err error
}

const (
	// listedBytes is what a key takes beside its text, with its slot in the map.
	listedBytes = 120
	// valueBytes is what a value takes beside its text.
	valueBytes = 112
)

func (k *listed) bytes() int64 { return int64(len(k.key) + listedBytes) }
func (v *value) bytes() int64  { return int64(len(v.Value) + valueBytes) }

var tagSeed = maphash.MakeSeed()

func (v *value) tag() uint64 { return maphash.String(tagSeed, v.Tag) }

// chain is a doubly linked list. Package container/list would take a second allocation for each key.
type chain struct{ first, last *listed }

func (c *chain) push(k *listed) {
	k.prev = c.last
	if c.last == nil {
		c.first = k
	} else {
		c.last.next = k
	}
	c.last = k
}

func (c *chain) remove(k *listed) {
	if k.prev == nil {
		c.first = k.next
	} else {
		k.prev.next = k.next
	}
	if k.next == nil {
		c.last = k.prev
	} else {
		k.next.prev = k.prev
	}
	k.prev, k.next = nil, nil
}

func (l *keyList) grow(growth listSizes) {
	l.add(growth)
	l.total.add(growth)
}

// free empties the list, and takes it out of the member's total.
func (l *keyList) free() {
	l.total.add(listSizes{-l.keyBytes, -l.goneBytes, -l.valueBytes})
	*l = newKeyList(len(l.byShard), new(listSizes)) // a stream may be in the middle of a page
}

// write gives a key a value, which must have memory of its own, unless the key has that version already.
func (l *keyList) write(shard int, v *value) *listed {
	k, tag := l.byShard[shard][v.Key], v.tag()
	switch {
	case k == nil:
		k = &listed{key: strings.Clone(v.Key), shard: uint16(shard), added: l.last + 1}
		if l.byShard[shard] == nil {
			l.byShard[shard] = map[string]*listed{}
		}
		l.byShard[shard][k.key] = k
		l.grow(listSizes{keyBytes: k.bytes()})
	case k.kind == Written && k.tag == tag:
		return k
	default:
		l.unchain(k)
	}
	l.last++
	v.Key = k.key
	k.kind, k.tag, k.value, k.changed = Written, tag, v, l.last
	l.grow(listSizes{valueBytes: v.bytes()})
	l.present.push(k)
	if l.valued == nil {
		l.valued = k
	}
	return k
}

// writeBare is write for an entry that has come without its value.
func (l *keyList) writeBare(shard int, v *value) *listed {
	k := l.write(shard, v)
	if k.value == v {
		l.dropValue(k)
	}
	return k
}

// remove notes that a key is gone, unless it is nil or gone already.
func (l *keyList) remove(k *listed, why ChangeKind) {
	if k == nil || k.kind != Written {
		return
	}
	l.unchain(k)
	l.last++
	k.kind, k.changed = why, l.last
	l.gone.push(k)
	l.grow(listSizes{goneBytes: k.bytes()})
}

// removeAll notes that the keys of a shard are gone, except for those that a listing has had. The number 0 stands for no listing.
func (l *keyList) removeAll(shard int, why ChangeKind, listing uint32) {
	for _, k := range l.byShard[shard] {
		if listing == 0 || k.listing != listing {
			l.remove(k, why)
		}
	}
}

func (l *keyList) unchain(k *listed) {
	if k.kind != Written {
		l.gone.remove(k)
		l.grow(listSizes{goneBytes: -k.bytes()})
		return
	}
	l.dropValue(k)
	l.present.remove(k)
}

func (l *keyList) dropValue(k *listed) {
	if k.value != nil {
		l.grow(listSizes{valueBytes: -k.value.bytes()})
		k.value = nil
	}
	if l.valued == k {
		l.valued = k.next
	}
}

// shrinkValues drops the oldest values, until the others take at most some bytes.
func (l *keyList) shrinkValues(bytes int64) {
	for l.valueBytes > bytes {
		l.dropValue(l.valued)
	}
}

// forget drops a key that is gone.
func (l *keyList) forget(k *listed) {
	l.unchain(k)
	delete(l.byShard[k.shard], k.key)
	if len(l.byShard[k.shard]) == 0 { // a map never shrinks
		l.byShard[k.shard] = nil
	}
	l.grow(listSizes{keyBytes: -k.bytes()})
}

// trim drops the values and the keys that are gone, as far as their changes have numbers up to a given one.
func (l *keyList) trim(upTo uint64) {
	for l.valued != nil && l.valued.changed <= upTo {
		l.dropValue(l.valued)
	}
	for l.gone.first != nil && l.gone.first.changed <= upTo {
		l.forget(l.gone.first)
	}
}

// forgetUnseen drops the keys that are gone, and that none of some readers has had. positions has the numbers up to which those have come.
func (l *keyList) forgetUnseen(positions []uint64) {
	slices.Sort(positions)
	for k := l.gone.first; k != nil; {
		next := k.next
		i, _ := slices.BinarySearch(positions, k.added)
		isSeen := i < len(positions) && positions[i] < k.changed
		if !isSeen {
			l.forget(k)
		}
		k = next
	}
}

// since returns the keys whose last changes have numbers above a given one, in the order of those changes.
func (l *keyList) since(position uint64) (keys []*listed) {
	for k := l.present.last; k != nil && k.changed > position; k = k.prev {
		keys = append(keys, k)
	}
	slices.Reverse(keys)
	present := len(keys)
	for k := l.gone.last; k != nil && k.changed > position; k = k.prev {
		keys = append(keys, k)
	}
	if len(keys) > present {
		slices.SortFunc(keys, func(a, b *listed) int { return cmp.Compare(a.changed, b.changed) })
	}
	return keys
}
