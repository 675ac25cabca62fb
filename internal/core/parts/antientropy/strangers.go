package antientropy

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// stranger is the unknown node whose record was asked for last.
type stranger struct {
	id       member.NodeID
	patience effect.Timer // before it is asked for again
}

// StrangerPatience is the least time between two questions about one node, which may send thousands
// of messages a second.
const StrangerPatience = 100 * time.Millisecond

// AskAboutStranger asks a peer for the record of the node whose message it has just passed on, if that node is
// not known here. It may have just joined or restarted. With the record, the message is accepted
// when the peer repeats it. Otherwise it would be refused until anti-entropy has brought the
// record.
func (s *Exchanger) AskAboutStranger(now member.Time, from effect.Peer, broadcasts *broadcast.Machine) {
	id, strange := broadcasts.Stranger()
	wasAsked := id == s.stranger.id && s.stranger.patience.Running(now)
	if !strange || wasAsked {
		return
	}
	s.stranger.id = id
	s.stranger.patience.Start(now, StrangerPatience)
	s.want = wire.Want{ID: id, Record: true}
	s.out.Open(from.ID, from.Addr, from.Lane)
	s.out.Add(&s.want)
}
