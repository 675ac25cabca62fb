package core

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core/broadcast"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// stranger asks for the record of a node that sends messages and is not known here.
type stranger struct {
	id    member.NodeID // the node that was asked about last
	again Time          // earliest time to ask about it again
	want  wire.Want
}

// strangerPatience is the least time between two questions about one node, which may send thousands
// of messages a second.
const strangerPatience = 100 * time.Millisecond

// ask asks a peer for the record of the node whose message it has just passed on, if that node is
// not known here. It may have just joined or restarted. With the record, the message is accepted
// when the peer repeats it. Otherwise it would be refused until anti-entropy has brought the
// record.
func (s *stranger) ask(now Time, from Peer, broadcasts *broadcast.Machine, out *effect.Out) {
	id, strange := broadcasts.Stranger()
	if !strange || id == s.id && now < s.again {
		return
	}
	s.id, s.again = id, now.Add(strangerPatience)
	s.want = wire.Want{ID: id, Record: true}
	out.Open(from.ID, from.Addr, from.Lane)
	out.Add(&s.want)
}
