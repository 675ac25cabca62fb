package core

import (
	"net/netip"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/core/broadcast"
	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/core/swim"
	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// joins asks contacts for their whole view of the cluster, and waits for their answers.
type joins struct {
	swim     *swim.Machine
	messages *broadcast.Machine
	out      *effect.Out

	open       []join
	leader     batchOf   // the last batch of the large view that is arriving
	leadsUntil Time      // when that view counts as stalled
	postponed  []batchOf // of other large views; they are not acknowledged yet
	seq        wire.Seq  // the last that was used
	lacksView  bool      // joins are open, and none was accepted since the last began
	missed     bool      // an answer or a referral was dropped, since its sender is listed as gone
}

// join is a contact that was asked, and has not answered yet.
type join struct {
	addr     netip.AddrPort // of the contact
	seq      wire.Seq
	asked    Time
	expires  Time      // when the node that was asked last has been silent for too long
	referral *referral // nil while the contact is asked
}

// referral is a member that answers a join in place of the contact.
type referral struct {
	by    member.NodeID // the contact
	addr  netip.AddrPort
	count int           // of the referrals that have led there
	took  time.Duration // how long the contact took to send the first
}

// batchOf names a batch of a contact.
type batchOf struct {
	from  member.NodeID
	batch uint64
}

const (
	// joinTimeout is how long a contact may be silent before it has answered.
	joinTimeout = 10 * time.Second
	// referralTimeout is the same for a member that answers in its place. That member also gets the time that the
	// contact took: if all hosts are slow, going back would only add a handshake and a second view to their load.
	referralTimeout = joinTimeout / 3
	// referralsMax is how many referrals a join follows, since busy members may name each other.
	referralsMax = 8
	// leadMax is how long other views wait for the next batch of one. A batch should take a quarter of a second.
	leadMax = 3 * time.Second
)

// at returns the address of the node that was asked last.
func (one *join) at() netip.AddrPort {
	if one.referral != nil {
		return one.referral.addr
	}
	return one.addr
}

// insists reports whether the contact has to answer itself.
func (one *join) insists() bool { return one.seq&wire.Insisting != 0 }

// renew gives the node that was asked last its whole time.
func (one *join) renew(now Time) {
	one.expires = now.Add(joinTimeout)
	if one.referral != nil {
		one.expires = now.Add(min(referralTimeout+one.referral.took, joinTimeout))
	}
}

// start asks the nodes at some addresses.
func (j *joins) start(now Time, in *Join) {
	if in.Insist {
		j.open = slices.DeleteFunc(j.open, func(one join) bool { return slices.Contains(in.Addrs, one.addr) })
	}
	for _, addr := range in.Addrs {
		one := join{addr: addr, seq: j.nextSeq(in.Insist)}
		j.ask(now, &one)
		j.open, j.lacksView = append(j.open, one), true
	}
	j.setJoining()
}

// nextSeq returns the number for a new join.
func (j *joins) nextSeq(insist bool) wire.Seq {
	j.seq = (j.seq + 1) &^ wire.Insisting
	if insist {
		j.seq |= wire.Insisting
	}
	return j.seq
}

// ask begins a round trip with the node at which a join is.
func (j *joins) ask(now Time, one *join) {
	one.asked = now
	j.send(now, one)
}

func (j *joins) send(now Time, one *join) {
	one.renew(now)
	j.out.Open(member.NodeID{}, one.at(), effect.Stream)
	j.swim.Introduce(now, j.swim.IDOf(0))
	j.out.Add(&wire.Join{Seq: one.seq})
}

// repeat sends the open joins again after a refutation, since neither side takes a join or its answer from a member
// that it lists as gone. Another contact may still answer the first.
func (j *joins) repeat(now Time) {
	j.missed = false
	for i := range j.open {
		j.send(now, &j.open[i])
	}
}

// onIgnored notes that a message was dropped, since its sender is listed as gone.
func (j *joins) onIgnored(t wire.Type) {
	if t == wire.TypeJoinAck || t == wire.TypeReferral {
		j.missed = true
	}
}

// repeatMissed is repeat after the refutation of another member, which matters only if an answer was dropped.
func (j *joins) repeatMissed(now Time) {
	if j.missed {
		j.repeat(now)
	}
}

// follow goes on with a join at the member that a node has named.
func (j *joins) follow(now Time, one *join, by member.NodeID, addr netip.AddrPort) {
	if one.referral == nil {
		one.referral = &referral{by: by, took: now.Sub(one.asked)}
	}
	if one.referral.count == referralsMax {
		j.goBack(now, one)
		return
	}
	one.referral.addr = addr
	one.referral.count++
	j.ask(now, one)
}

// hush drops the rumor of a member that answers in place of the contact. The cluster knows that member, and
// each push would cost a session.
func (j *joins) hush(from Peer) {
	if slices.ContainsFunc(j.open, func(one join) bool { return one.referral != nil && one.at() == from.Addr }) {
		j.out.Rumors = slices.DeleteFunc(j.out.Rumors, func(r effect.Rumor) bool { return r.Key.Subject == from.ID })
	}
}

// goBack insists on an answer of the contact, under a number that no other member can answer.
func (j *joins) goBack(now Time, one *join) {
	one.seq, one.referral = j.nextSeq(true), nil
	j.ask(now, one)
}

// fail ends a join with an event. But whatever goes wrong with a referral, the contact is asked again.
func (j *joins) fail(now Time, seq wire.Seq, e effect.Event) {
	switch one := j.find(seq); {
	case one == nil:
	case one.referral != nil:
		j.goBack(now, one)
	default:
		e.Addr = j.end(seq).addr
		j.out.Report(e)
	}
}

// find returns the join with a number; nil if there is none.
func (j *joins) find(seq wire.Seq) *join {
	for i := range j.open {
		if j.open[i].seq == seq {
			return &j.open[i]
		}
	}
	return nil
}

// postpones reports whether to leave a batch unacknowledged, so that only one large view arrives at a time. If
// that view stalls, the next reminder of another contact is answered, and its view leads.
func (j *joins) postpones(now Time, from Peer, f *wire.Flow) bool {
	if len(j.open) < 2 || f.Stage != wire.FlowSent || f.Left == 0 {
		return false
	}
	b := batchOf{from.ID, f.Batch}
	j.postponed = slices.DeleteFunc(j.postponed, func(p batchOf) bool { return p.from == from.ID })
	switch {
	case b == j.leader: // a reminder
	case from.ID == j.leader.from || now >= j.leadsUntil:
		j.leader, j.leadsUntil = b, now.Add(leadMax)
	case j.swim.Supports(from.ID, wire.FeatureEnough):
		j.postponed = append(j.postponed, b)
		return true
	}
	return false
}

// decline tells the contacts that were kept waiting that a whole view has arrived. They end their answers, and
// anti-entropy brings what only they know.
func (j *joins) decline() {
	for _, p := range j.postponed {
		addr, _ := j.swim.Addr(p.from)
		j.out.Open(p.from, addr, effect.Stream)
		j.out.Add(&wire.Flow{Subject: wire.FlowMembers, Stage: wire.FlowEnough, Batch: p.batch})
	}
	j.postponed, j.leadsUntil = nil, 0
}

// setJoining tells the sub-machines whether this node waits for an answer.
func (j *joins) setJoining() {
	j.swim.SetJoining(len(j.open) > 0)
	j.messages.SetJoining(len(j.open) > 0)
	if len(j.open) == 0 {
		j.postponed, j.lacksView = nil, false
	}
}

// end ends an open join, and returns it.
func (j *joins) end(seq wire.Seq) join {
	ended := *j.find(seq)
	j.open = slices.DeleteFunc(j.open, func(one join) bool { return one.seq == seq })
	j.setJoining()
	return ended
}

// failEach fails the joins for which failed returns true.
func (j *joins) failEach(now Time, e effect.Event, failed func(*join) bool) {
	for _, one := range slices.Clone(j.open) {
		if failed(&one) {
			j.fail(now, one.seq, e)
		}
	}
}

// failAt fails the joins that wait for the node at an address.
func (j *joins) failAt(now Time, addr netip.AddrPort, e effect.Event) {
	j.failEach(now, e, func(one *join) bool { return one.at() == addr })
}

// extend gives the joins more time, since a large answer is arriving. A contact may have been asked
// at any of its addresses, so it is not known which join that is.
func (j *joins) extend(now Time) {
	for i := range j.open {
		j.open[i].renew(now)
	}
}

// tick fails the joins whose answer took too long.
func (j *joins) tick(now Time) {
	j.failEach(now, effect.Event{Kind: effect.JoinFailed}, func(one *join) bool { return now >= one.expires })
}

// deadline returns when the next join fails.
func (j *joins) deadline() Time {
	at := member.Never
	for i := range j.open {
		at = min(at, j.open[i].expires)
	}
	return at
}

// onJoin sends all that this node knows to a node that joins, or refers it to another member. The record of
// that node came in the same payload. If the member table had no room for it, the join is refused.
func (m *Machine) onJoin(now Time, from Peer, j *wire.Join) {
	m.sync.reply.begin(from)
	if _, known := m.swim.Lookup(from.ID); !known {
		m.sync.reply.next()
		m.addJoinAck(now, j.Seq, wire.JoinFull)
		return
	}
	if addr, referred := m.newcomers.refer(now, from, j, m.joins.lacksView); referred {
		m.sync.reply.next()
		m.out.Add(&wire.Referral{Seq: j.Seq, Addr: addr})
		return
	}
	m.sync.reply.addView(now, j.Seq)
	m.newcomers.add(now, from)
	// If this join has begun a rush, the newcomers must be held before the next joiner is referred to one of them.
	// The timer of a busy node may be seconds late.
	m.sync.reply.end(now)
	m.newcomers.tick(now)
}

// onReferral goes on with a join at the member that a busy contact has named.
func (m *Machine) onReferral(now Time, from Peer, r *wire.Referral) {
	if one := m.joins.find(r.Seq); one != nil && !one.insists() {
		m.metaSync.sendSignature(from)
		m.joins.follow(now, one, from.ID, r.Addr)
	}
}

// acceptJoin ends the answer to a join, after all members have been sent.
func (m *Machine) acceptJoin(now Time, seq wire.Seq) {
	m.messages.AddBaseline()
	m.addJoinAck(now, seq, wire.JoinAccepted)
}

func (m *Machine) addJoinAck(now Time, seq wire.Seq, status wire.JoinStatus) {
	m.msg.joinAck = wire.JoinAck{Seq: seq, Status: status}
	m.out.Add(&m.msg.joinAck)
	m.clocks.AddTime(now)
	if roots, any := m.facts.Roots(); any { // so that the node asks for the shared facts at once
		m.msg.roots = roots
		m.out.Add(&m.msg.roots)
	}
}

// onJoinAck ends a join: the contact has sent all it knows, or has refused this node.
func (m *Machine) onJoinAck(now Time, from Peer, a *wire.JoinAck, with wire.Trailers) {
	one := m.joins.find(a.Seq)
	if one == nil {
		return
	}
	if a.Status == wire.JoinFull || m.lacksContact(one) {
		m.joins.fail(now, a.Seq, effect.Event{Kind: effect.JoinRefused, ID: from.ID, Reason: m.admission.refusalBy(from.ID)})
		return
	}
	j := m.joins.end(a.Seq)
	if with.Clock != nil {
		m.clocks.Adopt(now, j.asked, with.Clock)
	}
	m.joins.lacksView = false
	m.joins.decline()
	if m.swim.Supports(from.ID, wire.FeatureState) {
		m.metaSync.sendSignature(from)
	}
	m.messages.Joined(now, from.ID)
	for i := range m.swim.Len() {
		if m.swim.FoundGone(i) {
			m.messages.Lost(now, m.swim.IDOf(i))
			m.confirm.OnFoundGone(now, m.swim.IDOf(i))
		}
	}
	m.out.Report(effect.Event{Kind: effect.JoinDone, ID: from.ID, Addr: j.addr})
	m.swim.DelayProbe(now)
	m.sync.startBurst(now, from.ID)
}

// lacksContact reports whether a member has answered a referred join without the record of the contact. Then
// it had not read its own view yet.
func (m *Machine) lacksContact(one *join) bool {
	if one.referral == nil {
		return false
	}
	_, known := m.swim.Lookup(one.referral.by)
	return !known
}
