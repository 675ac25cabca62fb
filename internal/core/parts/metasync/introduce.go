package metasync

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/metadata"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// introducedMax is the largest size of a rumor with the record and the metadata of a member. A
// datagram has room for it and a ping.
const introducedMax = 900

// deltaHead is the most that a delta takes beside its entries.
const deltaHead = 4 + member.NodeIDSize + 4*10

// ackTail is the most that follows the metadata in the ack to a stranger: a want, a coordinate and a clock. Without
// room for them the ack would go by stream, and hearsay doctor would conclude that UDP is blocked.
const ackTail = 96

// Add adds the metadata of a member to the open send, or announces it if there is no room; see
// [effect.Out.Introduce].
func (d *Syncer) Add(id member.NodeID) {
	s := d.out.Last()
	room := d.payloadMax - s.Size()
	if s.Lane == effect.Stream {
		room = wire.FrameTarget
	} else if wire.Type(d.out.Payload(s)[0]) == wire.TypeAck {
		room -= ackTail
	}
	msg := d.within(id, room)
	if delta, whole := msg.(*wire.Delta); whole && deltaHead+delta.Size()+wire.SignatureSize <= room {
		msg = d.Signed(id, delta)
	}
	if msg != nil {
		d.out.Add(msg)
	}
}

// Introduce returns the messages of a rumor. If the rumor is the record of a member that is new in
// this step, its metadata is added. If the member has refuted an accusation, its metadata is announced:
// nodes that could not reach it may have missed changes, and use it again at once.
func (d *Syncer) Introduce(r *effect.Rumor) []byte {
	body, id := d.out.Body(r), r.Key.Subject
	if r.Key.Kind != effect.Membership || wire.Type(body[0]) != wire.TypeRecord {
		return body
	}
	var msg wire.Message
	switch {
	case d.happened(id, effect.MemberJoined, effect.MemberUpdated):
		msg = d.within(id, introducedMax-len(body))
	case d.happened(id, effect.MemberRefuted, effect.SelfRefuted):
		msg = d.within(id, 0)
	}
	if msg == nil {
		return body
	}
	return wire.Append(slices.Clip(body), msg)
}

// happened reports whether this step has an event of some kind about a member.
func (d *Syncer) happened(id member.NodeID, kinds ...effect.Kind) bool {
	return slices.ContainsFunc(d.out.Events, func(e effect.Event) bool { return e.ID == id && slices.Contains(kinds, e.Kind) })
}

// Fits reports whether all metadata of a member is here, and takes at most room bytes.
func (d *Syncer) Fits(id member.NodeID, room int) bool {
	_, isAdvert := d.within(id, room).(*wire.Advert)
	return !isAdvert
}

// within returns a message with all metadata of a member, if that is here and fits into room bytes.
// Otherwise it returns an announcement of the metadata, or nil if there is none.
func (d *Syncer) within(id member.NodeID, room int) wire.Message {
	if a := d.Announcement(id); a != nil {
		return a
	}
	_, epoch, current := d.swim.Owner(id)
	if !current {
		return nil // the member has left
	}
	delta := d.metadata.Delta(id, 0, 0, max(room-deltaHead, 0))
	if delta == nil || delta.Generation < metadata.FirstGeneration(epoch) {
		return nil // it has published nothing since it started
	}
	if delta.To == delta.Latest && delta.Size()+deltaHead <= room {
		return delta
	}
	d.advert = wire.Advert{Owner: id, Generation: delta.Generation, Version: delta.Latest}
	return &d.advert
}

// Announcement returns a message that passes on what another member has announced; nil unless that is pending.
// It is valid until the next call.
func (d *Syncer) Announcement(id member.NodeID) wire.Message {
	if !d.Pending(id) {
		return nil
	}
	a := d.announced[id]
	d.advert = wire.Advert{Owner: id, Generation: a.generation, Version: a.version}
	return &d.advert
}
