package join

import (
	"net/netip"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/rumor"
	"github.com/hearsay-gossip/hearsay/internal/core/swim"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Joiner asks contacts for their whole view of the cluster, and waits for their answers.
type Joiner struct {
	node     Node
	swim     *swim.Machine
	messages *broadcast.Machine
	rumors   *rumor.Queue
	out      *effect.Out

	open      []attempt
	seq       wire.Seq     // the last that was used
	leader    batchOf      // the last batch of the large view that is arriving
	lead      effect.Timer // runs until that view counts as stalled
	postponed []batchOf    // of other large views; they are not acknowledged yet
	lacksView bool         // joins are open, and none was accepted since the last began
	missed    bool         // an answer or a referral was dropped, since its sender is listed as gone

	knowsOthers member.NodeID // the last that has sent the record of a third node, since the last join began

	rejectedBy member.NodeID // the last member that rejected this node
	reason     string        // the reason that it gave
}

// attempt is an open join: a contact was asked, and has not answered yet.
type attempt struct {
	addr     netip.AddrPort // of the contact
	seq      wire.Seq
	asked    member.Time
	silence  effect.Timer // is due when the node that was asked last has been silent for too long
	referral *referral    // nil while the contact is asked
}

// referral is a member that answers a join in place of the contact.
type referral struct {
	by    member.NodeID // the contact
	addr  netip.AddrPort
	count int           // of the referrals that have led there
	took  time.Duration // how long the contact took to send the first
	waits bool          // it is not followed yet; see [Joiner.followNext]
}

// batchOf names a batch of a contact.
type batchOf struct {
	from  member.NodeID
	batch uint64
}

const (
	// Timeout is how long a contact may be silent before it has answered.
	Timeout = 10 * time.Second
	// ReferralTimeout is the same for a member that answers in its place. That member also gets the time that the
	// contact took: if all hosts are slow, going back would only add a handshake and a second view to their load.
	ReferralTimeout = Timeout / 3
	// ReferralsMax is how many referrals a join follows, since busy members may name each other.
	ReferralsMax = 8
	// LeadMax is how long other views wait for the next batch of one. A batch should take a quarter of a second.
	LeadMax = 3 * time.Second
)

// at returns the address of the node that was asked last; none if the join waits for another.
func (one *attempt) at() netip.AddrPort {
	switch {
	case one.waits():
		return netip.AddrPort{}
	case one.referral != nil:
		return one.referral.addr
	}
	return one.addr
}

func (one *attempt) waits() bool { return one.referral != nil && one.referral.waits }

// took returns how long the contact and the node that was asked last have taken.
func (one *attempt) took(now member.Time) time.Duration {
	if one.referral != nil {
		return one.referral.took + now.Sub(one.asked)
	}
	return now.Sub(one.asked)
}

// insists reports whether the contact has to answer itself.
func (one *attempt) insists() bool { return one.seq&wire.Insisting != 0 }

// renew gives the node that was asked last its whole time.
func (one *attempt) renew(now member.Time) {
	switch {
	case one.waits():
		one.silence.Stop()
	case one.referral != nil:
		one.silence.Start(now, min(ReferralTimeout+one.referral.took, Timeout))
	default:
		one.silence.Start(now, Timeout)
	}
}

// Start asks the nodes at some addresses. For each, an event says how that has ended. A join that insists cannot be
// referred, and replaces those that are open at its address.
func (j *Joiner) Start(now member.Time, addrs []netip.AddrPort, insist bool) {
	if insist {
		j.open = slices.DeleteFunc(j.open, func(one attempt) bool { return slices.Contains(addrs, one.addr) })
	}
	for _, addr := range addrs {
		one := attempt{addr: addr, seq: j.nextSeq(insist)}
		j.ask(now, &one)
		j.open, j.lacksView = append(j.open, one), true
	}
	j.setJoining()
	j.followNext(now)
}

// Contacts returns the addresses of the contacts whose joins are open.
func (j *Joiner) Contacts() (addrs []netip.AddrPort) {
	for i := range j.open {
		addrs = append(addrs, j.open[i].addr)
	}
	return addrs
}

// WaitsFor reports whether an open join waits for the node at an address.
func (j *Joiner) WaitsFor(addr netip.AddrPort) bool {
	return slices.ContainsFunc(j.open, func(one attempt) bool { return one.at() == addr })
}

// Insists reports whether any open join insists.
func (j *Joiner) Insists() bool {
	return slices.ContainsFunc(j.open, func(one attempt) bool { return one.insists() })
}

// LastSeq returns the number of the last join that was sent.
func (j *Joiner) LastSeq() wire.Seq { return j.seq }

// nextSeq returns the number for a new join.
func (j *Joiner) nextSeq(insist bool) wire.Seq {
	j.seq = (j.seq + 1) &^ wire.Insisting
	if insist {
		j.seq |= wire.Insisting
	}
	return j.seq
}

// ask begins a round trip with the node at which a join is.
func (j *Joiner) ask(now member.Time, one *attempt) {
	one.asked, j.knowsOthers = now, member.NodeID{}
	j.send(now, one)
}

func (j *Joiner) send(now member.Time, one *attempt) {
	one.renew(now)
	j.out.Open(member.NodeID{}, one.at(), effect.Stream)
	j.swim.Introduce(now, j.swim.IDOf(0))
	j.out.Add(&wire.Join{Seq: one.seq})
	j.node.AddToJoin()
}

// Repeat sends the open joins again after a refutation, since neither side takes a join or its answer from a member
// that it lists as gone. Another contact may still answer the first.
func (j *Joiner) Repeat(now member.Time) {
	j.missed = false
	for i := range j.open {
		if !j.open[i].waits() {
			j.send(now, &j.open[i])
		}
	}
}

// OnIgnored notes that a message was dropped, since its sender is listed as gone.
func (j *Joiner) OnIgnored(t wire.Type) {
	if t == wire.TypeJoinAck || t == wire.TypeReferral {
		j.missed = true
	}
}

// RepeatMissed is repeat after the refutation of another member, which matters only if an answer was dropped.
func (j *Joiner) RepeatMissed(now member.Time) {
	if j.missed {
		j.Repeat(now)
	}
}

// Fail ends a join with an event. But whatever goes wrong with a referral, the contact is asked again.
func (j *Joiner) Fail(now member.Time, seq wire.Seq, e effect.Event) {
	switch one := j.find(seq); {
	case one == nil:
	case one.referral != nil:
		j.goBack(now, one)
	default:
		e.Addr = j.end(seq).addr
		j.out.Report(e)
	}
	j.followNext(now)
}

// find returns the join with a number; nil if there is none.
func (j *Joiner) find(seq wire.Seq) *attempt {
	for i := range j.open {
		if j.open[i].seq == seq {
			return &j.open[i]
		}
	}
	return nil
}

// setJoining tells the sub-machines whether this node waits for an answer.
func (j *Joiner) setJoining() {
	j.swim.SetJoining(len(j.open) > 0)
	j.messages.SetJoining(len(j.open) > 0)
	if len(j.open) == 0 {
		j.postponed, j.lacksView = nil, false
	}
}

// end ends an open join, and returns it.
func (j *Joiner) end(seq wire.Seq) attempt {
	ended := *j.find(seq)
	j.open = slices.DeleteFunc(j.open, func(one attempt) bool { return one.seq == seq })
	j.setJoining()
	return ended
}

// failEach fails the joins for which failed returns true.
func (j *Joiner) failEach(now member.Time, e effect.Event, failed func(*attempt) bool) {
	for _, one := range slices.Clone(j.open) {
		if failed(&one) {
			j.Fail(now, one.seq, e)
		}
	}
}

// OnProgress gives more time to the joins that wait for the node at an address, since its answer is arriving.
func (j *Joiner) OnProgress(now member.Time, addr netip.AddrPort) {
	for i := range j.open {
		if j.open[i].at() == addr {
			j.open[i].renew(now)
		}
	}
}

// FailAt fails the joins that wait for the node at an address.
func (j *Joiner) FailAt(now member.Time, addr netip.AddrPort, e effect.Event) {
	j.failEach(now, e, func(one *attempt) bool { return one.at() == addr })
}

// Tick fails the joins whose answer took too long.
func (j *Joiner) Tick(now member.Time) {
	j.failEach(now, effect.Event{Kind: effect.JoinFailed}, func(one *attempt) bool { return one.silence.Due(now) })
}

// Deadline returns when the next join fails.
func (j *Joiner) Deadline() member.Time {
	at := member.Never
	for i := range j.open {
		at = min(at, j.open[i].silence.Deadline())
	}
	return at
}
