package wire

import (
	"encoding/binary"
	"fmt"

	"github.com/hearsay-gossip/hearsay/member"
)

// Item is one write of a shared fact. If a later write has replaced it, only its key is sent.
type Item struct {
	Dot
	// Replaced: a later write has replaced this one, so only Dot and Key are sent. If Tombstone
	// is set as well, the write was a deletion that has been forgotten, and Time is also sent.
	Replaced  bool
	Tombstone bool
	Leased    bool   // removed when its origin is gone
	Time      uint64 // hybrid logical clock of the writer
	Expires   uint64 // wall clock in ms since 1970; 0: never
	Flags     uint64 // set by the application
	Key       []byte
	Value     []byte
}

const (
	itemForeign = 1 << iota // in a range: of another origin
	itemReplaced
	itemTombstone
	itemLeased
	itemExpires
	itemFlags
	itemEnd
)

// append writes the item. foreign says whether to include the origin of the dot. A message about
// a single origin leaves it out for writes of that origin.
func (it *Item) append(b []byte, foreign bool) []byte {
	b = appendItemHead(b, it, foreign, it.Key, len(it.Value))
	if it.hasValue() {
		b = append(b, it.Value...)
	}
	return b
}

// hasValue reports whether the encoded item ends with its value.
func (it *Item) hasValue() bool { return !it.Replaced && !it.Tombstone }

// appendItemHead writes all of an item but its value, which has size bytes. key is used instead of
// it.Key.
func appendItemHead[Text []byte | string](b []byte, it *Item, foreign bool, key Text, size int) []byte {
	b = append(b, flag(foreign)*itemForeign|flag(it.Replaced)*itemReplaced|flag(it.Tombstone)*itemTombstone|
		flag(it.Leased)*itemLeased|flag(it.Expires != 0)*itemExpires|flag(it.Flags != 0)*itemFlags)
	if foreign {
		b = it.Dot.append(b)
	} else {
		b = binary.AppendUvarint(b, it.Seq)
	}
	if !it.Replaced || it.Tombstone {
		b = binary.BigEndian.AppendUint64(b, it.Time)
	}
	if it.Expires != 0 {
		b = binary.AppendUvarint(b, it.Expires)
	}
	if it.Flags != 0 {
		b = binary.AppendUvarint(b, it.Flags)
	}
	b = binary.AppendUvarint(b, uint64(len(key)))
	b = append(b, key...)
	if it.hasValue() {
		b = binary.AppendUvarint(b, uint64(size))
	}
	return b
}

// item reads an item. origin and epoch are those of the message, which apply if the item has
// none of its own.
func (r *reader) item(it *Item, origin member.NodeID, epoch member.Epoch) {
	state := r.u8("item state")
	bare := state&(itemReplaced|itemTombstone) != 0
	if state >= itemEnd || bare && state&^(itemForeign|itemReplaced|itemTombstone) != 0 ||
		state&itemReplaced != 0 && state&itemForeign != 0 {
		r.fail("item state")
	}
	*it = Item{
		Replaced: state&itemReplaced != 0, Tombstone: state&itemTombstone != 0, Leased: state&itemLeased != 0,
	}
	if state&itemForeign != 0 {
		r.dot(&it.Dot, "item dot")
		if r.err == nil && it.Origin == origin && it.Epoch == epoch { // has a shorter form
			r.fail("item dot")
		}
	} else {
		it.Origin, it.Epoch = origin, epoch
		it.Seq = r.seq("item seq")
	}
	if r.err == nil && it.Epoch == PastEpoch { // no node writes in this epoch
		r.fail("item epoch")
	}
	if !it.Replaced || it.Tombstone {
		it.Time = r.u64("item time")
	}
	if state&itemExpires != 0 {
		it.Expires = r.positive("item expiry")
	}
	if state&itemFlags != 0 {
		it.Flags = r.positive("item flags")
	}
	if it.Key = r.take(r.length(SharedKeyMax, "item key"), "item key"); r.err == nil && len(it.Key) == 0 {
		r.fail("item key")
	}
	if !bare {
		it.Value = r.take(r.length(SharedValueMax, "item value"), "item value")
	}
}

// positive reads a varint that must not be 0, since the field would have been left out.
func (r *reader) positive(what string) uint64 {
	v := r.uvarint(what)
	if r.err == nil && v == 0 {
		r.fail(what)
	}
	return v
}

func (it *Item) describe() string {
	s := fmt.Sprintf("%s %s", it.Dot, plain(it.Key))
	switch {
	case it.Replaced && it.Tombstone:
		return s + " forgotten"
	case it.Replaced:
		return s + " replaced"
	case it.Tombstone:
		return s + " deleted"
	}
	s += fmt.Sprintf("=%q", it.Value)
	s += when(it.Leased, " leased")
	s += when(it.Expires != 0, " expires=%d", it.Expires)
	return s + when(it.Flags != 0, " flags=%d", it.Flags)
}

// FactWrite is a new write of a shared fact, which spreads as a rumor or in a broadcast.
type FactWrite struct {
	Hops uint8 // how many times it was passed on
	Item       // never Replaced
}

// Type implements [Message].
func (*FactWrite) Type() Type { return TypeFactWrite }

// AppendBody implements [Message].
func (m *FactWrite) AppendBody(b []byte) []byte { return m.Item.append(append(b, m.Hops), true) }

// AppendFactWrite appends a write with its envelope, as [Append] does. key and value are used
// instead of m.Key and m.Value, and are copied only here. The value of a deletion must be empty.
func AppendFactWrite(b []byte, m *FactWrite, key, value string) []byte {
	b = append(b, byte(TypeFactWrite), 0)
	start := len(b)
	b = appendItemHead(append(b, m.Hops), &m.Item, true, key, len(value))
	b = sealLength(b, start, len(value))
	return append(b, value...)
}

// Decode reads a body, which the write then aliases; the error is a
// [*DecodeError].
func (m *FactWrite) Decode(body []byte) error {
	r := reader{b: body}
	m.Hops = r.u8("fact hops")
	if r.more() && r.b[r.off]&itemForeign == 0 {
		r.fail("item state")
	}
	r.item(&m.Item, member.NodeID{}, 0)
	return r.done()
}

// Describe implements [Message].
func (m *FactWrite) Describe() string { return fmt.Sprintf("fact %s hops=%d", m.describe(), m.Hops) }

// WriteBroadcasts marks the rest of a packet: the broadcasts in it carry writes of shared facts and
// of metadata, and not messages of applications. They have numbers, links and windows of their own.
type WriteBroadcasts struct{}

// Type implements [Message].
func (*WriteBroadcasts) Type() Type { return TypeWriteBroadcasts }

// AppendBody implements [Message].
func (*WriteBroadcasts) AppendBody(b []byte) []byte { return b }

// Decode reads a body, which is empty; the error is a [*DecodeError].
func (*WriteBroadcasts) Decode(body []byte) error {
	r := reader{b: body}
	return r.done()
}

// Describe implements [Message].
func (*WriteBroadcasts) Describe() string { return "write-broadcasts" }
