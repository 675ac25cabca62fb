package wire

import (
	"encoding/binary"
	"fmt"

	"github.com/hearsay-gossip/hearsay/member"
)

// Range carries the writes of one origin that the receiver lacks. For each write in Runs it
// names the key, and brings the value that the key has now, whichever node wrote it. So a
// receiver that has taken the range knows everything that the writes in Runs have led to.
type Range struct {
	Origin member.NodeID
	Epoch  member.Epoch
	// Memory is only set for [PastEpoch]. It is the Memory of the vector that this range
	// answers, since such a range is right only as long as the receiver still knows all that it
	// knew then.
	Memory uint32
	// Time is the hybrid clock of the sender. It is later than all deletions that the sender has
	// forgotten.
	Time uint64
	// More: the sender has further writes. It sends them when it gets the receiver's vector
	// again.
	More  bool
	Runs  Runs // at least one, at most RunsMax
	count int
	items []byte
}

// AppendItem appends an item in the form that [Range.SetItems] takes.
func (m *Range) AppendItem(b []byte, it *Item) []byte {
	return it.append(b, m.isForeign(it))
}

// AppendText is AppendItem for a key and a value that are strings. They are used instead of it.Key
// and it.Value. The value must be empty if the item is a deletion or was replaced.
func (m *Range) AppendText(b []byte, it *Item, key, value string) []byte {
	return append(appendItemHead(b, it, m.isForeign(it), key, len(value)), value...)
}

// isForeign reports whether the origin or the epoch of a write differs from that of the range.
func (m *Range) isForeign(it *Item) bool { return it.Origin != m.Origin || it.Epoch != m.Epoch }

// SetItems sets the runs, of which there are count, and the encoded items.
func (m *Range) SetItems(runs Runs, count int, encoded []byte) {
	m.Runs, m.count, m.items = runs, count, encoded
}

// Type implements [Message].
func (*Range) Type() Type { return TypeRange }

// AppendBody implements [Message].
func (m *Range) AppendBody(b []byte) []byte {
	b = append(b, m.Origin[:]...)
	b = binary.AppendUvarint(b, uint64(m.Epoch))
	if m.Epoch == PastEpoch {
		b = binary.BigEndian.AppendUint32(b, m.Memory)
	}
	b = binary.BigEndian.AppendUint64(b, m.Time)
	b = append(b, flag(m.More))
	b = binary.AppendUvarint(b, uint64(m.count))
	b = append(b, m.Runs.encoded...)
	return append(b, m.items...)
}

// Decode reads a body, which the message then aliases, and checks every item of
// it; the error is a [*DecodeError]. [Range.Next] walks them.
func (m *Range) Decode(body []byte) error {
	r := reader{b: body}
	m.Origin, m.Epoch = r.id("range origin"), member.Epoch(r.uvarint("range epoch"))
	if m.Memory = 0; m.Epoch == PastEpoch {
		m.Memory = r.u32("range memory")
	}
	m.Time, m.More = r.u64("range time"), r.flag("range more")
	if m.Runs, m.count = r.countedRuns(0, true, "range runs"); r.err == nil && m.count == 0 {
		r.fail("range runs")
	}
	m.items = nil
	if r.more() {
		m.items = r.rest()
	}
	for it := (Item{}); r.more(); {
		r.item(&it, m.Origin, m.Epoch)
	}
	return r.err
}

// Next takes the first item off the message; false when none is left.
func (m *Range) Next(it *Item) bool {
	if len(m.items) == 0 {
		return false
	}
	r := reader{b: m.items}
	r.item(it, m.Origin, m.Epoch)
	return r.cut(&m.items)
}

// Describe implements [Message].
func (m *Range) Describe() string {
	s := fmt.Sprintf("range %s/%d", m.Origin.Short(), m.Epoch)
	if m.Epoch == PastEpoch {
		s = fmt.Sprintf("range %s/past", m.Origin.Short())
	}
	s += m.Runs.describe()
	walk := *m
	for it := (Item{}); walk.Next(&it); {
		s += " " + it.describe()
	}
	return s + when(m.More, " and more")
}
