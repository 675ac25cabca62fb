package wire

import (
	"encoding/binary"
	"fmt"
	"iter"

	"github.com/hearsay-gossip/hearsay/member"
)

// RemainsMax is the most bytes that the pairs of a [Remains] take.
const RemainsMax = 768

// Remains has what is kept of the metadata of a member that has left, so that a node that starts later can place
// that member on a hash ring. It follows the member's record, and is not signed.
type Remains struct {
	Owner member.NodeID
	Epoch member.Epoch // in which the owner has left
	Pairs Pairs
}

// Pairs are encoded keys with their values. Each key and each value follows its length.
type Pairs []byte

// With appends a pair, unless the result would exceed [RemainsMax].
func (p Pairs) With(key string, value []byte) Pairs {
	longer := append(binary.AppendUvarint(p, uint64(len(key))), key...)
	longer = append(binary.AppendUvarint(longer, uint64(len(value))), value...)
	if len(longer) > RemainsMax {
		return p
	}
	return longer
}

// All returns the keys and values, which share the memory of p.
func (p Pairs) All() iter.Seq2[[]byte, []byte] {
	return func(yield func(key, value []byte) bool) {
		for r := (reader{b: p}); r.more(); {
			if !yield(r.pair()) {
				return
			}
		}
	}
}

func (r *reader) pair() (key, value []byte) {
	key = r.take(r.length(RemainsMax, "remains key"), "remains key")
	return key, r.take(r.length(RemainsMax, "remains value"), "remains value")
}

// Type implements [Message].
func (*Remains) Type() Type { return TypeRemains }

// AppendBody implements [Message].
func (m *Remains) AppendBody(b []byte) []byte {
	return append(binary.AppendUvarint(append(b, m.Owner[:]...), uint64(m.Epoch)), m.Pairs...)
}

// Decode reads a body, which the pairs then alias; the error is a [*DecodeError].
func (m *Remains) Decode(body []byte) error {
	r := reader{b: body}
	m.Owner = r.id("remains owner")
	m.Epoch = member.Epoch(r.uvarint("remains epoch"))
	m.Pairs = r.rest()
	if len(m.Pairs) > RemainsMax {
		r.fail("remains pairs")
	}
	for r.more() {
		r.pair()
	}
	return r.done()
}

// Describe implements [Message].
func (m *Remains) Describe() string {
	s := fmt.Sprintf("remains %s epoch=%d", m.Owner.Short(), m.Epoch)
	for key, value := range m.Pairs.All() {
		s += fmt.Sprintf(" %q=%q", key, value)
	}
	return s
}
