package core

import (
	"net/netip"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/core/metadata"
	"github.com/hearsay-gossip/hearsay/core/rumor"
	"github.com/hearsay-gossip/hearsay/core/swim"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// admission keeps nodes out that the application rejects ([Config.Admit]). It calls that rule when
// a node is introduced, by itself or by another member, as soon as the node's metadata has arrived.
// A node that is rejected is taken out of the member table before anything about it is shown or
// passed on.
//
// Other members may still list such a node. This node includes what they know of it in its own
// root, since otherwise each comparison with them would find a difference. It also passes on the
// messages of rejected nodes, since the others need them.
//
// Nodes whose protocol is too old are kept out in the same way, with or without a rule; see obsolete.go.
type admission struct {
	rule     func(member.NodeID) error // nil: all are admitted
	swim     *swim.Machine
	metadata *metadata.Store
	rumors   *rumor.Queue
	out      *effect.Out
	metaSync *metaSync
	joins    *joins
	drops    *drops

	judgedEvents int                            // how many events of this step judge has handled
	waiting      []member.NodeID                // members about which the rule is still to be asked
	judged       map[member.NodeID]introduction // what each admitted member had said about itself
	rejected     map[member.NodeID]*rejected
	hash         uint64        // share of the rejected nodes in the root of members that list them
	by           member.NodeID // the last member that rejected this node
	reason       string        // the reason that it gave
	joinAck      wire.JoinAck
	obsolete     *rejected // the node of an old release that was heard of last; it may be nil
}

// introduction is what a node says about itself when it joins. The rule is asked again when that
// changes. It is not asked when the node only refutes a suspicion.
type introduction struct {
	epoch member.Epoch
	name  member.Name
	addr  netip.AddrPort
}

// rejected is a node that is not admitted.
type rejected struct {
	introduction
	asked    Time   // when the rule was last asked about it
	answered Time   // when it was last told that it is rejected
	heard    Time   // when something last came from it, or was said about it
	hash     uint64 // its share in the root of members that list it; 0: none known
	listed   uint32 // the exchange in which a member listed it last
	retry    bool   // the rule is asked again when another member introduces the node
	why      wire.Rejection
	refused  member.Claim // of the newest record that was refused for its protocol; zero if the rule has rejected it
}

const (
	// rejectionInterval is the least time between two answers to a rejected node, and
	// between two questions to the rule about it.
	rejectionInterval = time.Second
	// rejectionRetry is how long it takes until the rule is asked again about a node that other
	// members list.
	rejectionRetry = time.Minute
	// rejectedMax bounds the rejected nodes that are remembered. About any further ones, the rule
	// is asked whenever a member introduces them.
	rejectedMax = 4096
	// rejectedMemory is how long a rejected node is remembered after it was last heard of.
	rejectedMemory = time.Hour
)

// introduces reports whether a message of a type can introduce a member: it has the record of the
// member, or its metadata, which follows the record.
func introduces(t wire.Type) bool {
	return t == wire.TypeRecord || t == wire.TypeDelta || t == wire.TypeState || t == wire.TypeMetaWrite || t == wire.TypeAdvert
}

// rejects reports whether a node is not admitted.
func (a *admission) rejects(id member.NodeID) bool { return a.rejected[id] != nil }

// epochOf returns the epoch of a rejected node that other members list.
func (a *admission) epochOf(id member.NodeID) (member.Epoch, bool) {
	if r := a.rejected[id]; r != nil {
		return r.epoch, true
	}
	return 0, false
}

// screen reports whether a message of a payload is accepted. Before that, it asks the rule about
// the nodes that earlier messages have introduced. From a rejected node, only its introduction and
// its answers to probes are accepted. msg is nil if the message is malformed, or its handler decodes it.
func (a *admission) screen(now Time, from Peer, t wire.Type, msg wire.Message) bool {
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
	a.judge(now)
	r = a.rejected[from.ID]
	if r == nil || t == wire.TypeAck || t == wire.TypeNack { // another member may have asked this node to probe it
		return true
	}
	a.drops[dropRejected]++
	r.heard = now
	if t == wire.TypeJoinAck {
		a.rejectContact(now, from, r, msg)
		return false
	}
	a.answerRejected(now, from, r, msg)
	return false
}

// rejectContact ends a join at a node that this one does not admit.
func (a *admission) rejectContact(now Time, from Peer, r *rejected, msg wire.Message) {
	if ack, wellFormed := msg.(*wire.JoinAck); wellFormed {
		a.joins.fail(now, ack.Seq, a.refusalOf(from, r))
	}
}

// refusalOf returns the event that ends a join at a rejected node.
func (a *admission) refusalOf(contact Peer, r *rejected) effect.Event {
	return effect.Event{Kind: effect.JoinRefused, ID: contact.ID, By: a.swim.IDOf(0), Reason: string(r.why.Reason)}
}

// mayIntroduce reports whether a record is accepted. The record of a rejected node is accepted only
// if the node itself sent it, if it is from a later epoch, or if a retry is due. The rule is then
// asked about the node again.
func (a *admission) mayIntroduce(now Time, from Peer, rec *wire.Record) bool {
	r := a.rejected[rec.ID]
	if r == nil || r.isObsolete() {
		return true
	}
	r.heard = now
	if r.retry || (rec.ID == from.ID || rec.Claim.Epoch > r.epoch) && now.Sub(r.asked) >= rejectionInterval {
		return true
	}
	a.drops[dropRejected]++
	return false
}

// answerRejected tells a rejected node why it is not admitted. It also answers its probes.
// Otherwise the node would report to other members that this node is dead. The ack has the root of
// the rejected node, so that it finds no difference and begins no exchange.
//
// A node whose protocol was obsolete may have been upgraded since. It is asked for its record, and is
// told why if that is refused again.
func (a *admission) answerRejected(now Time, to Peer, r *rejected, msg wire.Message) {
	ping, isPing := msg.(*wire.Ping)
	join, isJoin := msg.(*wire.Join)
	due := now.Sub(r.answered) >= rejectionInterval || r.answered == 0 || isJoin
	if !isPing && !due {
		return
	}
	a.out.Open(to.ID, to.Addr, to.Lane)
	if isPing {
		a.out.Add(&wire.Ack{Seq: ping.Seq, Root: ping.Root})
	}
	if due {
		r.answered = now
		if r.isObsolete() {
			a.out.Add(&wire.Want{ID: to.ID, Record: true})
		} else {
			a.out.Add(&r.why)
		}
	}
	if isJoin { // this ends the join, and the rejection before it gives the reason
		a.joinAck = wire.JoinAck{Seq: join.Seq, Status: wire.JoinFull}
		a.out.Add(&a.joinAck)
	}
}

// judge asks the rule about the nodes that were introduced since the last call. Those whose
// metadata has not arrived yet have to wait.
func (a *admission) judge(now Time) {
	if a.rule == nil || a.judgedEvents == len(a.out.Events) && len(a.waiting) == 0 {
		return
	}
	for _, e := range a.out.Events[a.judgedEvents:] {
		switch e.Kind {
		case effect.MemberJoined, effect.MemberUpdated, effect.MemberRefuted:
			if e.ID != a.swim.IDOf(0) && !slices.Contains(a.waiting, e.ID) {
				a.waiting = append(a.waiting, e.ID)
			}
		}
	}
	candidates := a.waiting
	a.waiting = nil
	for _, id := range candidates {
		if a.metaSync.pending(id) {
			a.waiting = append(a.waiting, id)
		} else {
			a.decide(now, id)
		}
	}
	a.judgedEvents = len(a.out.Events)
}

// decide asks the rule about a member, unless it has admitted the same introduction before.
func (a *admission) decide(now Time, id member.NodeID) {
	v, known := a.swim.Lookup(id)
	if !known || v.Claim.State.Gone() {
		return
	}
	as := introduction{v.Claim.Epoch, v.Name, v.Addr}
	if a.judged[id] == as {
		return
	}
	if err := a.rule(id); err != nil {
		a.reject(now, &v, as, err.Error())
		return
	}
	if a.judged == nil {
		a.judged = make(map[member.NodeID]introduction)
	}
	a.judged[id] = as
	a.readmit(id)
}

// forget is called when a member was forgotten: the rule is asked again if it returns.
func (a *admission) forget(id member.NodeID) { delete(a.judged, id) }

// readmit forgets that a node was rejected.
func (a *admission) readmit(id member.NodeID) {
	if r := a.rejected[id]; r != nil {
		a.hash ^= r.hash
		delete(a.rejected, id)
	}
}

// reject takes a member out of the table, and removes all events and rumors about it from this
// step.
func (a *admission) reject(now Time, v *View, as introduction, reason string) {
	delete(a.judged, v.ID)
	r, news := a.remember(now, v.ID, reason)
	r.introduction = as
	a.swim.Expel(now, v.ID, a.out.Retract(v.ID))
	a.rumors.Forget(func(k effect.RumorKey) bool { return k.Subject == v.ID })
	a.metadata.Drop(v.ID)
	if news {
		a.out.Report(effect.Event{Kind: effect.MemberRejected, ID: v.ID, Name: v.Name, Addr: as.addr, Reason: reason})
	}
}

// remember notes that a node is rejected now. news is false if it was so before, for the same reason.
func (a *admission) remember(now Time, id member.NodeID, reason string) (r *rejected, news bool) {
	reason = reason[:min(len(reason), wire.ReasonMax)]
	delete(a.metaSync.fetch.missing, id)
	r = a.rejected[id]
	news = r == nil || string(r.why.Reason) != reason
	if r == nil {
		r = new(rejected)
		if a.rejected == nil {
			a.rejected = make(map[member.NodeID]*rejected)
		}
		if len(a.rejected) < rejectedMax {
			a.rejected[id] = r
		}
	}
	r.asked, r.heard, r.retry, r.why.Reason = now, now, false, []byte(reason)
	return r, news
}

// reconsider asks the rule about all members again, and forgets which nodes were rejected, so that
// they can introduce themselves again. With an ID, it only forgets the rejection of the node with
// that ID.
func (a *admission) reconsider(now Time, only member.NodeID) {
	if a.rule == nil {
		return
	}
	if !only.IsZero() {
		a.readmit(only)
		return
	}
	clear(a.judged)
	a.rejected, a.hash = nil, 0
	a.waiting = nil
	for i := 1; i < a.swim.Len(); i++ {
		a.waiting = append(a.waiting, a.swim.IDOf(i))
	}
	a.judge(now)
}

// tick asks the rule about members whose metadata has arrived meanwhile, or is no longer expected.
// It forgets rejected nodes that were not heard of for long. If other members list a rejected node,
// it prepares a retry: without the share of that node, the roots differ, and the next exchange
// brings its record again.
func (a *admission) tick(now Time) {
	a.judge(now)
	for id, r := range a.rejected { //purity:ok each is looked at by itself
		switch {
		case now.Sub(r.heard) >= rejectedMemory:
			a.readmit(id)
		case r.hash != 0 && now.Sub(r.asked) >= rejectionRetry:
			a.hash ^= r.hash
			r.hash, r.asked, r.retry = 0, now, true
		}
	}
}

// noteListed records what another member knows of a rejected node. If that is listed here as gone,
// its share takes the place of the one that this node has.
func (a *admission) noteListed(s *wire.Stamp, exchange uint32) {
	if r := a.rejected[s.ID]; r != nil {
		r.listed = exchange
		a.hash ^= r.hash
		r.hash = wire.HashClaim(s.ID, s.Claim) ^ wire.HashMetadata(s.ID, s.Generation, s.Version)
		if v, known := a.swim.Lookup(s.ID); known {
			generation, version := a.metadata.Stamp(s.ID)
			r.hash ^= wire.HashClaim(s.ID, v.Claim) ^ wire.HashMetadata(s.ID, generation, version)
		}
		a.hash ^= r.hash
	}
}

// noteUnlisted finds the rejected nodes that another member does not list: they belong to buckets
// that e covers, and noteListed was not called for them in this exchange.
func (a *admission) noteUnlisted(e *wire.Entries, exchange uint32) {
	for id, r := range a.rejected { //purity:ok each is looked at by itself
		if r.hash != 0 && r.listed != exchange && e.Covers(wire.Bucket(id, e.Buckets())) {
			a.hash ^= r.hash
			r.hash = 0
		}
	}
}

// ignores reports whether there is nothing to say about a member that another one lists, since
// it is rejected here. A node whose protocol is obsolete is listed once it is gone.
func (a *admission) ignores(s *wire.Stamp) bool {
	r := a.rejected[s.ID]
	if r.isObsolete() && s.Claim.State.Gone() {
		return false
	}
	return r != nil && !r.retry && s.Claim.Epoch <= r.epoch
}

// addTo adds the shares of rejected nodes to the hashes of buckets.
func (a *admission) addTo(hashes []uint64) {
	for id, r := range a.rejected { //purity:ok exclusive or does not depend on the order
		hashes[wire.Bucket(id, len(hashes))] ^= r.hash
	}
}

// dropMessages removes the messages and queries of rejected nodes from the events of this step.
// This node passes them on, but does not show them to its application.
func (a *admission) dropMessages() {
	if len(a.rejected) == 0 {
		return
	}
	a.out.Events = slices.DeleteFunc(a.out.Events, func(e Event) bool {
		isMessage := e.Kind == effect.MessageReceived || e.Kind == effect.MessageMissed || e.Kind == effect.QueryReceived || e.Kind == effect.QueryAnswered
		return isMessage && a.rejects(e.ID)
	})
}

// onRejection handles the message of a member that does not admit this node.
func (a *admission) onRejection(from Peer, r *wire.Rejection) {
	a.by, a.reason = from.ID, string(r.Reason)
	a.out.Report(effect.Event{Kind: effect.SelfRejected, ID: a.swim.IDOf(0), By: from.ID, Addr: from.Addr, Reason: a.reason})
}

// refusalBy returns the reason that a contact gave for not admitting this node. It returns "" if
// the contact gave none, which means that its member table is full.
func (a *admission) refusalBy(contact member.NodeID) string {
	if a.by != contact {
		return ""
	}
	return a.reason
}
