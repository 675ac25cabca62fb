package facts

import (
	"cmp"
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// beside lets a node sync with other members during a transfer. If the sender of that is slow, the others answer at once, and
// may be asked again soon. If this node is slow, their answers take long and are mostly copies. So each answer is followed by a
// rest that is a multiple of its own time, which bounds the share of the link that copies take.
type beside struct {
	peer  member.NodeID // that was asked last; zero once its answer has come
	began member.Time   // when it announced a large answer; 0 if it has not
	rest  effect.Timer
}

// besideRest is that multiple.
const besideRest = 15

// askBeside asks a peer other than the sender of a transfer for one batch, unless this node rests.
func (x *exchange) askBeside(now member.Time, peer effect.Peer) {
	source, _, _ := x.incoming.Source(now)
	if source == peer.ID || x.beside.rest.Running(now) {
		return
	}
	x.beside = beside{peer: peer.ID}
	x.beside.rest.Start(now, max(2*exchangeEvery, x.cfg.Rest(now)))
	x.sendVector(peer, false, allSlices)
}

// onFlow measures a large answer. Its sender repeats the announcement every second.
func (b *beside) onFlow(now member.Time, from member.NodeID, f *wire.Flow) {
	switch {
	case from != b.peer:
	case f.Stage == wire.FlowComing:
		b.began = cmp.Or(b.began, now)
		b.rest.Start(now, 3*time.Second)
	case f.Stage == wire.FlowSent && b.began != 0:
		b.rest.Start(now, besideRest*now.Sub(b.began))
		b.peer = member.NodeID{}
	}
}
