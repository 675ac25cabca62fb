package join

import (
	"net/netip"
	"slices"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// OnJoinAck ends a join: the contact has sent all it knows, or has refused this node.
func (j *Joiner) OnJoinAck(now member.Time, from effect.Peer, a *wire.JoinAck, with wire.Trailers) {
	one := j.find(a.Seq)
	if one == nil {
		return
	}
	if a.Status == wire.JoinFull || j.lacksContact(one) {
		j.Fail(now, a.Seq, effect.Event{Kind: effect.JoinRefused, ID: from.ID, Reason: j.refusalBy(from.ID)})
		return
	}
	ended := j.end(a.Seq)
	if with.Clock != nil {
		j.node.AdoptTime(now, ended.asked, with.Clock)
	}
	j.lacksView = false
	j.decline()
	j.node.SendSignature(from)
	j.messages.Joined(now, from.ID)
	for i := range j.swim.Len() {
		if j.swim.FoundGone(i) {
			j.messages.Lost(now, j.swim.IDOf(i))
			j.node.OnFoundGone(now, j.swim.IDOf(i))
		}
	}
	j.out.Report(effect.Event{Kind: effect.JoinDone, ID: from.ID, Addr: ended.addr})
	j.swim.DelayProbe(now)
	j.node.OnJoined(now, from, ended.took(now))
	j.followNext(now)
}

// lacksContact reports whether a member has answered a referred join without the record of the contact. Then
// it had not read its own view yet.
func (j *Joiner) lacksContact(one *attempt) bool {
	if one.referral == nil {
		return false
	}
	_, known := j.swim.Lookup(one.referral.by)
	return !known
}

// OnRejection handles the message of a member that does not admit this node.
func (j *Joiner) OnRejection(from effect.Peer, r *wire.Rejection) {
	j.rejectedBy, j.reason = from.ID, string(r.Reason)
	j.out.Report(effect.Event{Kind: effect.SelfRejected, ID: j.swim.IDOf(0), By: from.ID, Addr: from.Addr, Reason: j.reason})
}

// refusalBy returns the reason that a contact gave for not admitting this node. It returns "" if
// the contact gave none, which means that its member table is full.
func (j *Joiner) refusalBy(contact member.NodeID) string {
	if j.rejectedBy != contact {
		return ""
	}
	return j.reason
}

// OnReferral goes on with a join at the member that a busy contact has named.
func (j *Joiner) OnReferral(now member.Time, from effect.Peer, r *wire.Referral) {
	if one := j.find(r.Seq); one != nil && !one.insists() && !one.waits() {
		j.node.SendSignature(from)
		j.follow(now, one, from.ID, r.Addr)
		j.followNext(now)
	}
}

// follow goes on with a join at the member that a node has named.
func (j *Joiner) follow(now member.Time, one *attempt, by member.NodeID, addr netip.AddrPort) {
	if one.referral == nil {
		one.referral = &referral{by: by, addr: addr, count: 1, took: now.Sub(one.asked), waits: true}
		one.renew(now)
		return
	}
	if one.referral.count == ReferralsMax {
		j.goBack(now, one)
		return
	}
	one.referral.addr = addr
	one.referral.count++
	j.ask(now, one)
}

// followNext follows one referral at a time. Busy seeds are mostly of one cluster, and each referral would cost a
// handshake and the same view. So a join that waits is done if another has brought a view that lists its contact.
func (j *Joiner) followNext(now member.Time) {
	for _, one := range slices.Clone(j.open) {
		if !one.waits() || j.lacksView || j.lacksContact(&one) || j.swim.IsGone(one.referral.by) {
			continue
		}
		j.out.Report(effect.Event{Kind: effect.JoinDone, ID: one.referral.by, Addr: j.end(one.seq).addr})
	}
	isFollowing := slices.ContainsFunc(j.open, func(one attempt) bool { return one.insists() || (one.referral != nil && !one.waits()) })
	if i := slices.IndexFunc(j.open, func(one attempt) bool { return one.waits() }); i >= 0 && !isFollowing {
		j.open[i].referral.waits = false
		j.ask(now, &j.open[i])
	}
}

// goBack insists on an answer of the contact, under a number that no other member can answer.
func (j *Joiner) goBack(now member.Time, one *attempt) {
	one.seq, one.referral = j.nextSeq(true), nil
	j.ask(now, one)
}

// OnRecord notes a record, which may be a part of a view. It drops the rumor of a member that answers in place of
// the contact. The cluster knows that member, and each push would cost a session.
func (j *Joiner) OnRecord(from effect.Peer, id member.NodeID) {
	if id != from.ID && id != j.swim.IDOf(0) {
		j.knowsOthers = from.ID
	}
	if slices.ContainsFunc(j.open, func(one attempt) bool { return one.referral != nil && one.at() == from.Addr }) {
		j.out.Rumors = slices.DeleteFunc(j.out.Rumors, func(r effect.Rumor) bool { return r.Key.Subject == from.ID })
	}
}

// OnFlow takes a message about a transfer of members, which may be a view. If it reports that the batch is postponed,
// the message must get no other handling.
func (j *Joiner) OnFlow(now member.Time, from effect.Peer, f *wire.Flow) (postponed bool) {
	switch f.Stage {
	case wire.FlowComing, wire.FlowSent:
		j.extend(now)
	case wire.FlowHold:
		forgetJoins(j.rumors, j.swim)
	}
	return j.postpones(now, from, f)
}

// extend gives the joins more time, since a large answer is arriving. A contact may have been asked
// at any of its addresses, so it is not known which join that is.
func (j *Joiner) extend(now member.Time) {
	for i := range j.open {
		j.open[i].renew(now)
	}
}

// postpones reports whether to leave a batch unacknowledged, so that only one large view arrives at a time. If
// that view stalls, the next reminder of another contact is answered, and its view leads.
func (j *Joiner) postpones(now member.Time, from effect.Peer, f *wire.Flow) bool {
	if len(j.open) < 2 || f.Stage != wire.FlowSent || f.Left == 0 {
		return false
	}
	b := batchOf{from.ID, f.Batch}
	j.postponed = slices.DeleteFunc(j.postponed, func(p batchOf) bool { return p.from == from.ID })
	switch {
	case b == j.leader: // a reminder
	case from.ID == j.leader.from || !j.lead.Running(now):
		j.leader = b
		j.lead.Start(now, LeadMax)
	default:
		j.postponed = append(j.postponed, b)
		return true
	}
	return false
}

// decline tells the contacts that were kept waiting that a whole view has arrived. They end their answers, and
// anti-entropy brings what only they know.
func (j *Joiner) decline() {
	for _, p := range j.postponed {
		addr, _ := j.swim.Addr(p.from)
		j.out.Open(p.from, addr, effect.Stream)
		j.out.Add(&wire.Flow{Subject: wire.FlowMembers, Stage: wire.FlowEnough, Batch: p.batch})
	}
	j.postponed = nil
	j.lead.Stop()
}
