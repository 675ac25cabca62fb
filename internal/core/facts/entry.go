package facts

import (
	"cmp"
	"strings"

	"github.com/hearsay-gossip/hearsay/internal/wire"
)

// Entry is one write: what a key holds, or that it was deleted. It never changes
// once it is published, so that readers need no lock.
type Entry struct {
	text    string // the key, then the value: one allocation
	time    Time
	seq     uint64
	origin  *origin // readers may use only its fields that never change
	expires uint64
	flags   uint64
	keyLen  uint16
	state   state
	same    uint32 // see Unchanged
}

// state is a set of flags that say what kind of entry this is, and why it is hidden, if it is.
type state uint8

const (
	tombstone state = 1 << iota
	leased
	expired  // it has expired by this node's clock
	voided   // leased, and its writer is gone
	replaced // a later write holds its key: only the log still has this one, without its value
	recent   // this node has written it since it started
	lapsed   // a tombstone that was an expired value

	// forgotten: it is the record of a deletion that all members have seen. Only the log has it;
	// see forgottenDeletions.
	forgotten = replaced | tombstone
)

// Key returns the key.
func (e *Entry) Key() string { return e.text[:e.keyLen] }

// Value returns the value. It may be any bytes; they are a string so that nobody can change them.
func (e *Entry) Value() string { return e.text[e.keyLen:] }

// Dot returns the identity of the write.
func (e *Entry) Dot() wire.Dot {
	return wire.Dot{Origin: e.origin.id, Epoch: e.origin.epoch, Seq: e.seq}
}

// Time returns when it was written, by the writer's hybrid clock.
func (e *Entry) Time() Time { return e.time }

// Expires returns when it expires, in milliseconds since 1970; 0: never.
func (e *Entry) Expires() uint64 { return e.expires }

// Flags returns the number that the application gave it.
func (e *Entry) Flags() uint64 { return e.flags }

// Unchanged returns for how many editions its key had shown the same value and flags, or was deleted,
// when it was stored; 0 if it has changed them.
func (e *Entry) Unchanged() uint64 { return uint64(e.same) }

// follows notes whether e repeats old, which was stored that many editions earlier.
func (e *Entry) follows(old *Entry, editions uint64) {
	repeats := e.Deleted() && old.Deleted() || e.Visible() && old.Visible() && e.flags == old.flags && e.text == old.text
	if same := editions + old.Unchanged(); repeats && same < 1<<32 {
		e.same = uint32(same)
	}
}

// Leased reports whether it holds only while its writer is alive.
func (e *Entry) Leased() bool { return e.state&leased != 0 }

// Recent reports whether this node has written it since it started. It is false for what the node
// wrote before a restart, even in the same epoch.
func (e *Entry) Recent() bool { return e.state&recent != 0 }

// Deleted reports whether the write was a deletion.
func (e *Entry) Deleted() bool { return e.state&tombstone != 0 }

// Expired reports whether it has expired by the clock of this node.
func (e *Entry) Expired() bool { return e.state&expired != 0 }

// Lapsed reports whether it is the tombstone that this node has made of an expired value.
func (e *Entry) Lapsed() bool { return e.state&lapsed != 0 }

// Voided reports whether it was leased, and its writer is gone.
func (e *Entry) Voided() bool { return e.state&voided != 0 }

// Visible reports whether the key has a value for readers: it was not deleted, has not expired,
// and its lease is not void. When an entry expires or its lease becomes void, a copy replaces it,
// since readers may have the entry.
func (e *Entry) Visible() bool { return e.state&(tombstone|expired|voided|replaced) == 0 }

// spent reports whether the entry can be forgotten once all members have seen it.
func (e *Entry) spent() bool {
	return e.state&(replaced|tombstone|expired) != 0 && !e.forgotten()
}

// beats reports whether e replaces other in their key. The later write wins; if both have the same
// time, the one with the larger dot does.
func (e *Entry) beats(other *Entry) bool {
	return cmp.Or(
		cmp.Compare(e.time, other.time),
		e.origin.compare(other.origin),
		cmp.Compare(e.seq, other.seq),
	) > 0
}

// is reports whether both are the same write.
func (e *Entry) is(other *Entry) bool { return e.seq == other.seq && e.origin == other.origin }

// withoutValue returns what the log keeps of a write that was replaced.
func (e *Entry) withoutValue() *Entry {
	return &Entry{text: strings.Clone(e.Key()), keyLen: e.keyLen, seq: e.seq, origin: e.origin, state: replaced}
}

// hash returns what the entry contributes to the content root. It is 0 for tombstones and replaced
// writes. It is also 0 for an entry with an expiry time, since that entry expires at slightly
// different times on different nodes.
func (e *Entry) hash() uint64 {
	if e.state&(tombstone|replaced) != 0 || e.expires != 0 {
		return 0
	}
	return wire.HashWrite(e.Key(), e.origin.ref, e.seq)
}

// item returns the encodable form of the entry without its key and value.
func (e *Entry) item() wire.Item {
	return wire.Item{
		Dot: e.Dot(), Replaced: e.state&replaced != 0, Tombstone: e.state&tombstone != 0, Leased: e.Leased(),
		Time: uint64(e.time), Expires: e.expires, Flags: e.flags,
	}
}

// appendTo appends the entry to the items of a range.
func (e *Entry) appendTo(items []byte, m *wire.Range) []byte {
	it := e.item()
	return m.AppendText(items, &it, e.Key(), e.Value())
}
