package wire

import (
	"encoding/binary"
	"fmt"

	"github.com/hearsay-gossip/hearsay/member"
)

// Dot identifies a message, a query or a write of a shared fact. No two of them ever have the
// same dot. In each epoch a node numbers its messages and queries from 1, and its writes from
// the number after [Start].
type Dot struct {
	Origin member.NodeID
	Epoch  member.Epoch
	Seq    uint64
}

// String returns the dot as "a0b1c2d3/4.17": origin, epoch, seq.
func (d Dot) String() string { return fmt.Sprintf("%s/%d.%d", d.Origin.Short(), d.Epoch, d.Seq) }

func (d *Dot) append(b []byte) []byte {
	b = append(b, d.Origin[:]...)
	b = binary.AppendUvarint(b, uint64(d.Epoch))
	return binary.AppendUvarint(b, d.Seq)
}

func (r *reader) dot(d *Dot, what string) {
	d.Origin = r.id(what)
	d.Epoch = member.Epoch(r.uvarint(what))
	d.Seq = r.seq(what)
}

// startBits bounds the numbers at which a node may start to count. So a number takes six bytes
// even after a trillion writes, and JSON readers keep it exactly.
const startBits = 41

// Start returns the number after which a node numbers its writes in an epoch. It is derived from the
// anchor and the epoch in the node's record. Two processes of a node may be in the same epoch, such
// as clones that were started at the same moment. Their anchors differ, so no two of their writes
// have the same number. Without an anchor, the numbers begin with 1.
func Start(anchor [AnchorSize]byte, epoch member.Epoch) uint64 {
	if anchor == ([AnchorSize]byte{}) {
		return 0
	}
	h := mix(binary.BigEndian.Uint64(anchor[:8]) ^ 0x6c696665) // "life": makes this hash distinct
	h = mix(h ^ binary.BigEndian.Uint64(anchor[8:]))
	return mix(h^uint64(epoch)) >> (64 - startBits)
}
