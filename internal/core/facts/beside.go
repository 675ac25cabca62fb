package facts

import (
	"cmp"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// beside lets a node sync with other members during a transfer. If the sender of that is slow, the others answer at once, and
// may be asked again soon. If this node is slow, their answers take long and are mostly copies. So each answer is followed by a
// rest that is a multiple of its own time, which bounds the share of the link that copies take.
//
// There are two slots, so that a second slow writer takes up only one.
type beside struct {
	slots    [2]besideSlot
	asked    member.Time // when the last question was sent; 0: never
	arriving uint64      // the slice of the origin of the last large range, as a bit set
}

type besideSlot struct {
	peer  member.NodeID // that was asked last
	state besideState
	began member.Time // of a large answer
	rest  effect.Timer
}

type besideState uint8

const (
	besideIdle besideState = iota
	besideAsked
	besideReceiving
)

// besideRest is that multiple.
const besideRest = 31

// askBeside asks a peer other than the sender of a transfer for one batch, unless this node rests.
func (x *exchange) askBeside(now member.Time, peer effect.Peer) {
	b := &x.beside
	source, _, _ := x.incoming.Source(now)
	free := slices.IndexFunc(b.slots[:], func(s besideSlot) bool { return !s.rest.Running(now) || s.peer == source })
	rests := slices.ContainsFunc(b.slots[:], func(s besideSlot) bool { return s.peer == peer.ID && s.rest.Running(now) })
	// The pause follows the present congestion, which may have ended since the last question.
	pauses := b.asked != 0 && now.Sub(b.asked) < max(2*exchangeEvery, x.cfg.Rest(now))
	if source == peer.ID || pauses || free < 0 || rests || x.isLinkFull(now) {
		return
	}
	b.slots[free] = besideSlot{peer: peer.ID, state: besideAsked}
	b.asked = now
	covered := allSlices
	if b.slots[1-free].rest.Running(now) { // this node may be the slow one, and would get a third copy
		covered &^= b.arriving
	}
	x.sendVector(peer, false, covered)
}

// onFlow measures a large answer. Its sender repeats the announcement every second.
func (b *beside) onFlow(now member.Time, from member.NodeID, f *wire.Flow) {
	i := slices.IndexFunc(b.slots[:], func(s besideSlot) bool { return s.peer == from && s.state != besideIdle })
	if i < 0 {
		return
	}
	switch s := &b.slots[i]; {
	case f.Stage == wire.FlowComing:
		s.state, s.began = besideReceiving, cmp.Or(s.began, now)
		s.rest.Start(now, 3*time.Second)
	case f.Stage == wire.FlowSent && s.state == besideReceiving:
		s.state = besideIdle
		s.rest.Start(now, besideRest*now.Sub(s.began))
	}
}

// announceMax is how long the announcement of a batch may take on a full link. It is repeated by datagram within a second.
const announceMax = 3 * time.Second

// isLinkFull reports whether this node is known to be the slow one. A second source would then only add a copy.
func (x *exchange) isLinkFull(now member.Time) bool {
	return x.cfg.LinkFull != nil && x.cfg.LinkFull(now)
}
