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
