package core

import (
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// reply writes an answer of any size to a peer. A small one is one payload, and a large one several
// frames.
type reply struct {
	sync *sync
	to   Peer
	// opened: there is an open send to the peer. It is opened with the first message, so that
	// nothing is sent if there is no answer.
	opened bool
}

// startReply begins an answer. If the last send goes to the same peer, it is continued.
func (s *sync) startReply(to Peer) reply {
	return reply{sync: s, to: to, opened: s.out.Reopen(to.ID, to.Addr, to.Lane)}
}

// next makes sure that there is an open send with room for one more message.
func (r *reply) next() {
	if out := r.sync.out; !r.opened || out.Last().Size() > wire.FrameTarget {
		out.Open(r.to.ID, r.to.Addr, r.to.Lane)
		r.opened = true
	}
}

// introduce adds the record of a member, and the metadata that the peer lacks. The peer already has
// everything up to version from of generation g. The first part of the metadata is in the same
// frame as the record, and says how much there is. So the receiver knows that it has to wait for
// the rest.
func (r *reply) introduce(now Time, id member.NodeID, g wire.Generation, from wire.Version) {
	r.standingOf(now, id)
	s := r.sync
	if d := s.metadata.Delta(id, g, from, wire.FrameTarget); d != nil {
		s.out.Add(d)
		g, from = d.Generation, d.To
	}
	if s.metaSync.pending(id) {
		s.out.Add(s.metaSync.announcementOf(id))
	}
	r.addMetadata(id, g, from)
}

// standingOf adds the record of a member and, if it is dead or has left, the accusation that says
// so. It adds no metadata.
func (r *reply) standingOf(now Time, id member.NodeID) {
	r.next()
	r.sync.swim.AddStanding(now, id)
}

// addMetadata adds the metadata of a member that the peer lacks. The peer already has everything up to
// version from of generation g.
func (r *reply) addMetadata(id member.NodeID, g wire.Generation, from wire.Version) {
	s := r.sync
	for d := s.metadata.Delta(id, g, from, wire.FrameTarget); d != nil; d = s.metadata.Delta(id, d.Generation, d.To, wire.FrameTarget) {
		r.next()
		s.out.Add(d)
	}
}
