package replication

import (
	"maps"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// Progress is what the primary knows about one follower.
//
// A new follower gets an offer with the primary's vector. If its copy is equal, it is current at once. Otherwise it fetches a snapshot.
// From then on it gets each change. After any failure the primary dismisses it, and starts again with a new Progress.
type Progress struct {
	primary  *Primary
	peer     Peer
	status   place.Status // as of the present layout
	standsIn bool         // see [place.Home]
	state    state

	// offer has the primary's state at the moment when it chose the follower.
	offer message.Offer
	// match is the last change that the follower has acknowledged, and sent is the last that it has been sent. While it is probing,
	// match is the index of the offer.
	//
	// Invariant: while it is current, match <= sent, and the backlog has exactly the changes after sent.
	match, sent Index
	// disk is how far the follower's disk has the shard.
	disk Durable
	// needsTicket is set if the follower has just become current, and has not said when its disk will have that state. It is then sent
	// a part even without changes, since the answer has the ticket.
	needsTicket bool

	// backlog are the changes that the follower has yet to be sent, and backlogBytes is their size.
	backlog      []replica.Change
	backlogBytes int64
	// isScheduled is set if the peer will call NextPart.
	isScheduled bool
}

// state is how far a follower has come. It only moves down this list.
type state uint8

const (
	probing   state = iota // it is to get an offer, or has not answered that yet
	queued                 // it waits for its turn to fetch a snapshot, and needs no backlog
	fetching               // it fetches a snapshot, while the later changes gather in the backlog
	current                // it gets each change
	dismissed              // it is no follower any more, and its late answers are ignored
)

const (
	// backlogSlack is by how much a backlog may exceed its shard. Beyond that, a new snapshot is cheaper.
	backlogSlack = 1 << 20
	// backlogMax is the excess at which a primary takes no more writes.
	backlogMax = 4 * backlogSlack
)

func newProgress(p *Primary, peer Peer) *Progress {
	offer := p.shard.holding()
	offer.Doubt = p.shard.doubt
	return &Progress{primary: p, peer: peer, offer: offer, match: p.last(), disk: newDurable(p.shard)}
}

// holding describes this member's copy, for an offer or a report.
func (s *Shard) holding() message.Holding {
	return message.Holding{Claim: message.Claim{Shard: s.id, Term: s.promised}, Seen: maps.Clone(s.copy.Seen), Complete: s.complete}
}

// Shard returns the ID of the shard. It never changes, so the driver may call it at any time.
func (f *Progress) Shard() int { return f.primary.shard.id }

// counts reports whether the commit rule considers the follower. A member that is still joining does not count, and neither does one
// that takes over the only copy of a map without replication.
func (f *Progress) counts() bool { return f.status.Phase > place.Copying && f.primary.shard.copies > 1 }

func (f *Progress) isInOtherZone() bool { return f.status.Zone != f.primary.shard.view.Self.Zone }

// replicates reports whether a change is replicated once this follower has it; see [Primary.needsOtherZone].
func (f *Progress) replicates(needsOtherZone bool) bool {
	if needsOtherZone && !f.isInOtherZone() {
		return false
	}
	return f.state == current && f.counts()
}

func (f *Progress) dismiss() {
	f.state = dismissed
	f.backlog = nil
}

// Offer returns the offer that a peer is to get for this shard, with the progress that takes the answer. That is nil if no offer is due.
func (s *Shard) Offer(to Peer) (*Progress, message.Offer) {
	if s.primary == nil {
		return nil, message.Offer{}
	}
	f := followerAt(s.primary.followers, to)
	if f == nil || f.state != probing {
		return nil, message.Offer{}
	}
	return f, f.offer
}

// HandleOfferReply takes the follower's answer to its offer.
func (f *Progress) HandleOfferReply(v message.Verdict) {
	needsSnapshot := f.state == probing && v == message.Differs
	if !needsSnapshot {
		f.handleVerdict(v, f.match)
		return
	}
	p := f.primary
	f.state = queued
	f.take(len(f.backlog)) // the snapshot will have them
	f.peer.Snapshot(f, p.shard.copy.Bytes())
	p.advance() // writes may have waited for this follower because of its zone
}

// BeginSnapshot returns the offer with which the follower is to fetch a snapshot, unless it no longer needs one.
func (f *Progress) BeginSnapshot() (_ message.Offer, isNeeded bool) {
	if f.state != queued {
		return message.Offer{}, false
	}
	if f.standsIn && f.peer.Status().Full {
		f.dismiss()
		f.primary.reconfigure()
		return message.Offer{}, false
	}
	f.state = fetching
	return message.Offer{Claim: f.offer.Claim, Complete: f.offer.Complete, Doubt: f.offer.Doubt}, true
}

// HandleSnapshotReply takes the follower's answer when it has fetched a snapshot. After a failure, the verdict is Differs.
func (f *Progress) HandleSnapshotReply(answer message.Copied) {
	p := f.primary
	at := answer.Seen[p.shard.writer.Writer]
	// The backlog must continue the snapshot. That is so unless the peer has not fetched it from this primary.
	isContinued := at <= p.shard.writer.N && at+uint64(len(f.backlog)) >= p.shard.writer.N
	if answer.Verdict == message.Accepted && !isContinued {
		answer.Verdict = message.Differs
	}
	f.handleVerdict(answer.Verdict, Index(at))
}

// enqueue adds a new change to the backlog.
func (f *Progress) enqueue(c replica.Change) {
	if f.state == queued {
		return
	}
	f.backlog = append(f.backlog, c)
	f.backlogBytes += c.Size()
	f.schedule()
}

// isOverrun reports whether the follower has fallen so far behind the others that it should start again with a snapshot. That needs
// most of its backlog to be replicated elsewhere. If no follower is faster, the callers are held back instead; see [Primary.isBackedUp].
func (f *Progress) isOverrun() bool {
	p := f.primary
	if f.backlogBytes <= p.shard.copy.Bytes()+backlogSlack {
		return false
	}
	middle := f.backlog[len(f.backlog)/2]
	return Index(middle.N) <= p.replicated
}

// isBackedUp reports whether new writes must wait, because many earlier ones have not been replicated yet.
func (p *Primary) isBackedUp() bool {
	if p.replicated == p.last() {
		return false
	}
	limit := p.shard.copy.Bytes() + backlogMax
	for _, f := range p.followers {
		if f.backlogBytes > limit {
			return true
		}
	}
	return false
}

// schedule asks the peer to call NextPart, if the follower is ready for a part and there is one.
func (f *Progress) schedule() {
	hasPart := len(f.backlog) > 0 || f.needsTicket
	if hasPart && f.state == current && !f.isScheduled {
		f.isScheduled = true
		f.peer.Schedule(f)
	}
}

// take removes the first n changes from the backlog, and returns them.
func (f *Progress) take(n int) []replica.Change {
	taken := f.backlog[:n:n]
	f.backlog = f.backlog[n:]
	if len(f.backlog) == 0 {
		f.backlog = nil
	}
	for _, c := range taken {
		f.backlogBytes -= c.Size()
	}
	return taken
}

// Part is the next changes for a follower.
type Part struct {
	message.Part
	Bytes int64 // their size
	Last  Index // at which the follower is once it has them
}

// NextPart removes changes from the backlog until they reach a size, and returns them. The driver must pass the parts of one follower
// to [Shard.HandlePart] in order, and the answers to [Progress.HandleAck] in order.
func (f *Progress) NextPart(bytes int64) (part Part, has bool) {
	f.isScheduled = false
	if f.state != current {
		return part, false
	}
	n := 0
	for n < len(f.backlog) && part.Bytes < bytes {
		part.Bytes += f.backlog[n].Size()
		n++
	}
	part.Part = message.Part{Shard: f.offer.Shard, Term: f.offer.Term, Changes: f.take(n)}
	f.sent += Index(n)
	part.Last = f.sent
	f.primary.shard.assert(f.sent+Index(len(f.backlog)) == f.primary.last(), "a follower is sent each change once")
	f.needsTicket = false
	f.schedule()
	return part, true
}

// HandleAck takes the follower's answer to the part that ends at an index. Its disk has the part once it has synced the ticket. After
// a failure, the verdict is Differs.
func (f *Progress) HandleAck(v message.Verdict, last Index, ticket uint64) {
	f.primary.shard.assert(last <= f.sent, "a follower acknowledges what it has been sent")
	if v == message.Accepted && f.status.Disk != 0 {
		f.disk.expect(f.peer, ticket, last)
	}
	f.handleVerdict(v, last)
}

// handleVerdict acts on the follower's answer to an offer, a snapshot or a part. If it has accepted that, it is at the given index.
func (f *Progress) handleVerdict(v message.Verdict, at Index) {
	if f.state == dismissed {
		return
	}
	p := f.primary
	switch v {
	case message.Accepted:
		if f.state != current {
			f.becomeCurrent(at)
		}
		f.match = at
		p.advance()
	case message.Refused: // it knows a later term, or has changes that this member lacks, so the shard needs a new claim
		p.shard.StepDown()
	default:
		f.dismiss()
		p.reconfigure()
	}
}

// becomeCurrent begins to send changes to a follower that is at an index.
func (f *Progress) becomeCurrent(at Index) {
	f.state = current
	f.sent = at
	f.offer.Seen = nil // it is not needed any more
	f.needsTicket = f.status.Disk != 0
	inSnapshot := 0
	for inSnapshot < len(f.backlog) && Index(f.backlog[inSnapshot].N) <= at {
		inSnapshot++
	}
	f.take(inSnapshot)
	f.schedule()
}
