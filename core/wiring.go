package core

import (
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// Each type below is the Node of one part: what that part needs of the others. There is no other way from
// a part to another.

// forWrites implements [writes.Node].
type forWrites struct{ m *Machine }

func (n forWrites) OnWrite(now Time, seq uint64, bytes int, waits bool) {
	n.m.confirm.OnWrite(now, seq, bytes, waits)
}

func (n forWrites) OnPublished(number uint64) {
	n.m.confirm.OnPublished(number)
	n.m.copies.Changed()
}

func (n forWrites) OnEpoch(now Time) {
	n.m.confirm.Reset(now)
	n.m.copies.Reset()
}

func (n forWrites) OnEvent(now Time, e *Event)                 { n.m.confirm.OnBroadcastEvent(now, e) }
func (n forWrites) UnderWay() bool                             { return n.m.confirm.UnderWay() }
func (n forWrites) Laggards() []member.NodeID                  { return n.m.confirm.Laggards() }
func (n forWrites) OnState(now Time, from Peer, s *wire.State) { n.m.metaSync.onState(now, from, s) }

func (n forWrites) OnMetaWrite(now Time, from Peer, f *wire.MetaWrite) {
	n.m.metaSync.onBroadcast(now, from, f)
}
