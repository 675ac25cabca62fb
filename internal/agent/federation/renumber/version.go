package renumber

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"hash/maphash"
	"iter"
	"slices"
	"strconv"
	"strings"
)

// etcdMax is above all revisions of an etcd, which counts its writes from 1, and below all indexes of an agent, which
// begin at 2^20 for each second since 1970. Nothing else in a response tells which store a key is in.
const etcdMax = 1 << 40

// IsFromEtcd reports whether an index of the KV store is a revision of etcd.
func IsFromEtcd(index uint64) bool { return index < etcdMax }

// Version is one version of a remote response. Only one [Table] may use it.
type Version struct {
	status   int
	upstream uint64 // its index as it arrived
	highest  uint64 // the largest of upstream and the indexes in body
	body     []byte
	sum      uint64 // of body
	items    []item // in the order of their indexes in body
	// hasOnlyNames is set for a list of keys or services, where nothing but the index shows that one of them has changed.
	hasOnlyNames bool

	isKnown   bool   // the table has seen it
	numbered  []byte // body with the indexes of a record
	numbering uint64 // the [record].numbering that they are from
	renewed   []byte // body with new indexes for all items
	renewedAt uint64 // the largest of them
	ranks     uint64 // see writes; 0 until it is needed
	mark      uint64 // see markedFrom; 0 until it is needed
}

// item is a JSON object with a ModifyIndex: a KV pair, a node, a service, a check or a prepared query.
type item struct {
	id                uint64 // a hash of the fields that identify it
	content           uint64 // a hash of all that a client should learn a change of
	isPair            bool
	created, modified number
	rank              uint64 // of modified, from 1 for the oldest; see [Version.writes]
}

func (i *item) isInEtcd() bool { return i.isPair && IsFromEtcd(i.modified.value) }

// number is an integer in a body. The zero value stands for none.
type number struct {
	value      uint64
	start, end int
}

// Parse returns the version that a response is. It keeps body, and does not change it.
func Parse(status int, index uint64, body []byte, isJSON bool) *Version {
	v := &Version{status: status, upstream: index, highest: index, body: body, sum: maphash.Bytes(seed, body)}
	if isJSON {
		v.items = itemsIn(body)
		v.hasOnlyNames = len(v.items) == 0 && bytes.ContainsRune(body, '"')
	}
	for i := range v.items {
		v.highest = max(v.highest, v.items[i].modified.value)
	}
	return v
}

// seed is random, so that a writer cannot choose values whose hashes are equal.
var seed = maphash.MakeSeed()

func combine(a, b uint64) uint64 { return maphash.Comparable(seed, [2]uint64{a, b}) }

// scope is an object or a list that has begun.
type scope struct {
	item
	field []byte // the name of the field that is being read, with its quotes
	node  uint64 // a hash of the field Node
}

// take takes a string or another literal that begins at an offset of the body.
func (s *scope) take(token []byte, offset int) {
	isString := token[0] == '"' // as in Meta, whose fields may have any name
	switch {
	case !isString && string(s.field) == `"CreateIndex"`:
		s.created = numberOf(token, offset)
		return
	case !isString && string(s.field) == `"ModifyIndex"`:
		s.modified = numberOf(token, offset)
		return
	}
	hash := combine(maphash.Bytes(seed, s.field), maphash.Bytes(seed, token))
	s.content = combine(s.content, hash)
	switch string(s.field) {
	case `"Key"`:
		s.id, s.isPair = combine(s.id, hash), true
	case `"Node"`:
		s.id, s.node = combine(s.id, hash), hash
	case `"ID"`, `"CheckID"`, `"ServiceID"`:
		s.id = combine(s.id, hash)
	}
}

func numberOf(token []byte, offset int) number {
	value, err := strconv.ParseUint(string(token), 10, 64)
	if err != nil {
		return number{}
	}
	return number{value, offset, offset + len(token)}
}

// itemsIn returns the items of a JSON text. It reads the text once, and ignores indentation. Decoding and encoding
// would take many times as long, and would drop the fields that a later release adds.
func itemsIn(body []byte) (items []item) {
	open := []scope{{}}
	var node uint64 // of the last item that had one; a service follows its node, and does not name it
	for at := 0; at < len(body); {
		s := &open[len(open)-1]
		token := body[at:tokenEnd(body, at)]
		switch token[0] {
		case ' ', '\t', '\r', '\n', ',', ':':
		case '{', '[':
			open = append(open, scope{})
		case '}', ']':
			if len(open) == 1 {
				return nil
			}
			open = open[:len(open)-1]
			outer := &open[len(open)-1]
			outer.content = combine(combine(outer.content, maphash.Bytes(seed, outer.field)), s.content)
			if s.modified.end == 0 {
				break
			}
			if s.node != 0 {
				node = s.node
			}
			items = append(items, s.finish(node))
		default:
			isName := bytes.HasPrefix(body[at+len(token):], []byte(":"))
			if isName {
				s.field = token
			} else {
				s.take(token, at)
			}
		}
		at += len(token)
	}
	return items
}

// finish returns the item that an object on a node is.
func (s *scope) finish(node uint64) item {
	it := s.item
	it.id = combine(it.id, node)
	if it.isInEtcd() {
		it.content = combine(it.content, it.modified.value)
	} else if !it.isPair { // the CreateIndex of a pair is the gateway's, but others are from the item's owner
		it.content = combine(it.content, it.created.value)
	}
	return it
}

// tokenEnd returns the end of the string, other literal or single character that begins at an offset.
func tokenEnd(body []byte, at int) int {
	if body[at] != '"' {
		end := at
		for end < len(body) && strings.IndexByte(" \t\r\n,:{}[]", body[end]) < 0 {
			end++
		}
		return max(end, at+1)
	}
	for at++; at < len(body); at++ {
		switch body[at] {
		case '\\':
			at++
		case '"':
			return at + 1
		}
	}
	return len(body)
}

// with returns the body with other indexes for its items. All releases write CreateIndex before ModifyIndex.
func (v *Version) with(indexOf func(*item) uint64) []byte {
	if len(v.items) == 0 {
		return v.body
	}
	out, copied := make([]byte, 0, len(v.body)), 0
	replace := func(n number, value uint64) {
		if n.end != 0 && n.start >= copied {
			out = strconv.AppendUint(append(out, v.body[copied:n.start]...), value, 10)
			copied = n.end
		}
	}
	for i := range v.items {
		it := &v.items[i]
		if it.isInEtcd() {
			continue
		}
		index := indexOf(it)
		if it.isPair { // the two are always equal in a gossiped key
			replace(it.created, index)
		}
		replace(it.modified, index)
	}
	return append(out, v.body[copied:]...)
}

// byWrite sorts items by the ModifyIndex with which they have arrived, and yields those that have the same one together.
func byWrite(items []*item) iter.Seq[[]*item] {
	slices.SortFunc(items, func(a, b *item) int { return cmp.Compare(a.modified.value, b.modified.value) })
	return func(yield func([]*item) bool) {
		for start, end := 0, 0; start < len(items); start = end {
			for end < len(items) && items[end].modified.value == items[start].modified.value {
				end++
			}
			if !yield(items[start:end]) {
				return
			}
		}
	}
}

// writes returns how many different indexes the items need, and at least 1. The first call sets their ranks.
func (v *Version) writes() uint64 {
	if v.ranks != 0 {
		return v.ranks
	}
	all := make([]*item, len(v.items))
	for i := range v.items {
		all[i] = &v.items[i]
	}
	for write := range byWrite(all) {
		v.ranks++
		for _, it := range write {
			it.rank = v.ranks
		}
	}
	return max(v.ranks, 1)
}

// allUpTo returns the body with consecutive indexes for all items, which end at a given index. It keeps the last result,
// since clients from other agents arrive together after a change, and mostly get the same index.
func (v *Version) allUpTo(index uint64) []byte {
	if v.renewedAt != index {
		below := index - v.writes()
		v.renewed, v.renewedAt = v.with(func(it *item) uint64 { return below + it.rank }), index
	}
	return v.renewed
}

// markedFrom returns the first index from a given one on whose fraction of a second is a hash of the response.
// All agents compute the same hash, so it cannot use their seeds. Only a list of names may have another hash at each gateway.
func (v *Version) markedFrom(index uint64) uint64 {
	if v.mark == 0 {
		head := binary.BigEndian.AppendUint64(nil, uint64(v.status))
		if v.hasOnlyNames {
			head = binary.BigEndian.AppendUint64(head, v.upstream)
		}
		sum := sha256.Sum256(append(head, v.with(func(*item) uint64 { return 0 })...))
		v.mark = binary.BigEndian.Uint64(sum[:])
	}
	return index + (v.mark-index)%(1<<secondBits)
}
