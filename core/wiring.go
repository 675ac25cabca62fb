package core

import (
	"net/netip"

	"github.com/hearsay-gossip/hearsay/core/catchup"
	"github.com/hearsay-gossip/hearsay/core/freshness"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// Each type below is the Node of one part: what that part needs of the others.

// forAdmission implements [admission.Node].
type forAdmission struct{ m *Machine }

func (n forAdmission) MetadataPending(id member.NodeID) bool    { return n.m.metaSync.Pending(id) }
func (n forAdmission) OnRejected(id member.NodeID)              { n.m.fetch.Forgo(id) }
func (n forAdmission) FailJoin(now Time, seq wire.Seq, e Event) { n.m.joiner.Fail(now, seq, e) }
func (n forAdmission) FailJoinsAt(now Time, at netip.AddrPort, e Event) {
	n.m.joiner.FailAt(now, at, e)
}

// forJoin implements [join.Node].
type forJoin struct{ m *Machine }

func (n forJoin) AddTime(now Time)                         { n.m.clocks.AddTime(now) }
func (n forJoin) AdoptTime(now, asked Time, c *wire.Clock) { n.m.clocks.Adopt(now, asked, c) }
func (n forJoin) SendSignature(to Peer)                    { n.m.metaSync.SendSignature(to) }
func (n forJoin) OnFoundGone(now Time, id member.NodeID)   { n.m.confirm.OnFoundGone(now, id) }
func (n forJoin) OnJoined(now Time, contact member.NodeID) { n.m.sync.StartBurst(now, contact) }

// forAntiEntropy implements [antientropy.Node].
type forAntiEntropy struct{ m *Machine }

func (n forAntiEntropy) AddEcho(now Time)               { n.m.evidence.AddEcho(now) }
func (n forAntiEntropy) EndView(now Time, seq wire.Seq) { n.m.contact.EndView(now, seq) }

func (n forAntiEntropy) Announcement(id member.NodeID) wire.Message {
	return n.m.metaSync.Announcement(id)
}

func (n forAntiEntropy) Signed(peer, owner member.NodeID, delta *wire.Delta) wire.Message {
	return n.m.metaSync.Signed(peer, owner, delta)
}

// forMetaSync implements [metasync.Node].
type forMetaSync struct{ m *Machine }

func (n forMetaSync) PutOff(now Time) bool          { return n.m.sync.PutOff(now) }
func (n forMetaSync) OnRefused(owner member.NodeID) { n.m.fetch.Forgo(owner) }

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
func (n forWrites) OnState(now Time, from Peer, s *wire.State) { n.m.metaSync.OnState(now, from, s) }

func (n forWrites) OnMetaWrite(now Time, from Peer, f *wire.MetaWrite) {
	n.m.metaSync.OnBroadcast(now, from, f)
}

// forFetch implements [fetch.Node].
type forFetch struct{ m *Machine }

func (n forFetch) Root() wire.Root           { return n.m.sync.Root() }
func (n forFetch) Insist(now Time, to Peer)  { n.m.sync.Insist(now, to) }
func (n forFetch) Ignores(s wire.Stamp) bool { return n.m.admission.Ignores(s) }

func (n forFetch) HasMetadata(owner member.NodeID, v freshness.Version) bool {
	return n.m.evidence.HasMetadata(owner, v)
}

func (n forFetch) Pending(id member.NodeID) (freshness.Version, bool) {
	return n.m.metaSync.Announced(id), n.m.metaSync.Pending(id)
}

func (n forFetch) CopyAnnounced(into map[member.NodeID]freshness.Version) {
	n.m.metaSync.CopyAnnounced(into)
}

// forEvidence implements [evidence.Node].
type forEvidence struct{ m *Machine }

func (n forEvidence) Root() wire.Root                  { return n.m.sync.Root() }
func (n forEvidence) Exchange(now Time, with Peer)     { n.m.sync.Start(now, with) }
func (n forEvidence) MayExchange(now Time) bool        { return n.m.sync.MayStart(now) }
func (n forEvidence) IsRejected(id member.NodeID) bool { return n.m.admission.Rejects(id) }
func (n forEvidence) AwaitsVector(now Time) bool       { return n.m.fetch.AwaitsVector(now) }
func (n forEvidence) SavedState() catchup.State        { return n.m.Loading().Saved.State }

func (n forEvidence) AskMetadata(now Time, peer Peer, owner member.NodeID) {
	n.m.metaSync.Ask(now, peer, owner)
}
