package admission

import (
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// introduces reports whether a message of a type can introduce a member: it has the record of the
// member, or its metadata, which follows the record.
func introduces(t wire.Type) bool {
	return t == wire.TypeRecord || t == wire.TypeDelta || t == wire.TypeState || t == wire.TypeMetaWrite || t == wire.TypeAdvert
}

// Screen reports whether a message of a payload is accepted. Before that, it asks the rule about
// the nodes that earlier messages have introduced. From a rejected node, only its introduction and
// its answers to probes are accepted. msg is nil if the message is malformed, or its handler decodes it.
func (a *Gate) Screen(now member.Time, from effect.Peer, t wire.Type, msg wire.Message) bool {
	r := a.rejected[from.ID]
	if r.isObsolete() {
		return a.screenObsolete(now, from, r, t, msg)
	}
	if a.rule == nil {
		return true
	}
	if introduces(t) {
		rec, isRecord := msg.(*wire.Record)
		return !isRecord || a.mayIntroduce(now, from, rec)
	}
	a.Judge(now)
	r = a.rejected[from.ID]
	if r == nil || t == wire.TypeAck || t == wire.TypeNack { // another member may have asked this node to probe it
		return true
	}
	a.drops.Rejected++
	r.heard = now
	if t == wire.TypeJoinAck {
		a.rejectContact(now, from, r, msg)
		return false
	}
	a.answerRejected(now, from, r, msg)
	return false
}

// rejectContact ends a join at a node that this one does not admit.
func (a *Gate) rejectContact(now member.Time, from effect.Peer, r *rejected, msg wire.Message) {
	if ack, wellFormed := msg.(*wire.JoinAck); wellFormed {
		a.node.FailJoin(now, ack.Seq, a.refusalOf(from, r))
	}
}

// refusalOf returns the event that ends a join at a rejected node.
func (a *Gate) refusalOf(contact effect.Peer, r *rejected) effect.Event {
	return effect.Event{Kind: effect.JoinRefused, ID: contact.ID, By: a.swim.IDOf(0), Reason: string(r.why.Reason)}
}

// mayIntroduce reports whether a record is accepted. The record of a rejected node is accepted only
// if the node itself sent it, if it is from a later epoch, or if a retry is due. The rule is then
// asked about the node again.
func (a *Gate) mayIntroduce(now member.Time, from effect.Peer, rec *wire.Record) bool {
	r := a.rejected[rec.ID]
	if r == nil || r.isObsolete() {
		return true
	}
	r.heard = now
	mayBeNew := rec.ID == from.ID || rec.Claim.Epoch > r.epoch
	if r.retry || (mayBeNew && !r.askPause.Running(now)) {
		return true
	}
	a.drops.Rejected++
	return false
}

// answerRejected tells a rejected node why it is not admitted. It also answers its probes.
// Otherwise the node would report to other members that this node is dead. The ack has the root of
// the rejected node, so that it finds no difference and begins no exchange.
//
// A node whose protocol was obsolete may have been upgraded since. It is asked for its record, and is
// told why if that is refused again.
func (a *Gate) answerRejected(now member.Time, to effect.Peer, r *rejected, msg wire.Message) {
	ping, isPing := msg.(*wire.Ping)
	request, isJoin := msg.(*wire.Join)
	due := !r.answerPause.Running(now) || isJoin
	if !isPing && !due {
		return
	}
	a.out.Open(to.ID, to.Addr, to.Lane)
	if isPing {
		a.out.Add(&wire.Ack{Seq: ping.Seq, Root: ping.Root})
	}
	if due {
		r.answerPause.Start(now, rejectionInterval)
		if r.isObsolete() {
			a.out.Add(&wire.Want{ID: to.ID, Record: true})
		} else {
			a.out.Add(&r.why)
		}
	}
	if isJoin { // this ends the join, and the rejection before it gives the reason
		a.joinAck = wire.JoinAck{Seq: request.Seq, Status: wire.JoinFull}
		a.out.Add(&a.joinAck)
	}
}

// DropMessages removes the messages and queries of rejected nodes from the events of this step.
// This node passes them on, but does not show them to its application.
func (a *Gate) DropMessages() {
	if len(a.rejected) == 0 {
		return
	}
	a.out.Events = slices.DeleteFunc(a.out.Events, func(e effect.Event) bool {
		isMessage := e.Kind == effect.MessageReceived || e.Kind == effect.MessageMissed || e.Kind == effect.QueryReceived || e.Kind == effect.QueryAnswered
		return isMessage && a.Rejects(e.ID)
	})
}
