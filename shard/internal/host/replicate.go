package host

import (
	"maps"
	"slices"

	"github.com/hearsay-gossip/hearsay/shard/internal/message"
	"github.com/hearsay-gossip/hearsay/shard/internal/place"
	"github.com/hearsay-gossip/hearsay/shard/internal/replica"
)

// follower is what the owner of a shard knows about another copy.
type follower struct {
	lead     *lead
	peer     *peer
	status   place.Status // as of the present layout
	standsIn bool         // see [place.Home]
	state    followerState
	first    message.Offer // the owner's state when it appointed the follower

	acked, sent  position // valid while current
	disk         saving
	needsTicket  bool             // it has become current, and its disk has not said when it has that state
	backlog      []replica.Change // the changes that it has not been sent
	backlogBytes int64
	isDue        bool // it is among its peer's due ones
}

type followerState uint8

const (
	appointed followerState = iota // is to get an offer
	queued                         // waits for its turn to fetch a snapshot, and needs no backlog
	fetching
	current // gets each change
	dismissed
)

const (
	// backlogSlack is by how much a backlog may exceed its shard. Beyond that, a new snapshot is cheaper.
	backlogSlack = 1 << 20
	// backlogMax is the excess at which an owner takes no more writes.
	backlogMax = 4 * backlogSlack
)

func newFollower(l *lead, p *peer) *follower {
	offer := message.Offer{Claim: message.Claim{Shard: l.index, Term: l.promised}, Seen: maps.Clone(l.copy.Seen), Complete: l.complete}
	return &follower{lead: l, peer: p, acked: l.position(), first: offer, disk: saving{shard: l.shard, saved: nowhere}}
}

// counts reports whether writes wait for the follower, if there is no other. A member that is still joining does not count.
func (f *follower) counts() bool { return f.status.Phase > place.Copying && f.lead.host.cfg.Copies > 1 }

// isSecond reports whether the follower can be the second member that has a write; see [lead.spansZones].
func (f *follower) isSecond(spansZones bool) bool {
	return f.counts() && (!spansZones || f.status.Zone != f.lead.view.Self.Zone)
}

func (f *follower) has(n position) bool { return f.state == current && f.acked >= n }

func (f *follower) dismiss() { f.state, f.backlog = dismissed, nil }

// isBackedUp reports whether writes must wait, because the followers that count have not taken many earlier ones.
func (l *lead) isBackedUp() bool {
	isBehind := func(f *follower) bool { return f.backlogBytes > l.bytes+backlogMax }
	return l.copied < l.position() && slices.ContainsFunc(l.followers, isBehind)
}

// send passes a change on. It reports whether it has dismissed the follower instead, which has fallen too far behind.
func (f *follower) send(c replica.Change) (isOverrun bool) {
	if f.state == queued {
		return false
	}
	f.backlog = append(f.backlog, c)
	f.backlogBytes += c.Size()
	f.schedule()
	// The fastest follower holds the callers back, so only the others can fall behind without limit.
	isOverrun = f.backlogBytes > f.lead.bytes+backlogSlack && position(f.backlog[len(f.backlog)/2].N) <= f.lead.copied
	if isOverrun {
		f.dismiss()
	}
	return isOverrun
}

// schedule has the backlog sent, if the follower is ready for it.
func (f *follower) schedule() {
	if f.state == current && !f.isDue && (len(f.backlog) > 0 || f.needsTicket) {
		f.isDue = true
		f.peer.addDue(f)
	}
}

// take removes the first n changes from the backlog.
func (f *follower) take(n int) []replica.Change {
	taken := f.backlog[:n:n]
	if f.backlog = f.backlog[n:]; len(f.backlog) == 0 {
		f.backlog = nil
	}
	for _, c := range taken {
		f.backlogBytes -= c.Size()
	}
	return taken
}

// nextPart returns the next changes, until they reach a size, and that size.
func (f *follower) nextPart(limit int64) (p message.Part, size int64, has bool) {
	f.isDue = false
	if f.state != current {
		return p, 0, false
	}
	n := 0
	for ; n < len(f.backlog) && size < limit; n++ {
		size += f.backlog[n].Size()
	}
	p = message.Part{Shard: f.first.Shard, Term: f.first.Term, Changes: f.take(n)}
	f.sent, f.needsTicket = f.sent+position(n), false
	f.schedule()
	return p, size, true
}

// heed acts on a verdict of the follower. If that is Accepted, the follower is at a position.
func (f *follower) heed(v message.Verdict, at position) {
	l := f.lead
	switch {
	case f.state == dismissed:
	case v == message.Refused:
		l.resign()
	case v == message.Accepted:
		if f.state != current {
			f.becomeCurrent(at)
		}
		f.acked = at
		l.advance()
	case f.state == appointed:
		f.take(len(f.backlog))
		f.state = queued
		go f.peer.sendSnapshot(f, l.bytes)
		l.advance() // a follower in this zone may count now
	default:
		f.dismiss()
		l.appoint()
	}
}

func (f *follower) becomeCurrent(at position) {
	f.state, f.sent, f.first.Seen, f.needsTicket = current, at, nil, f.status.Disk != 0
	if len(f.backlog) > 0 && position(f.backlog[0].N) <= at { // they were in the snapshot
		f.take(min(len(f.backlog), int(at-position(f.backlog[0].N))+1))
	}
	f.schedule()
}
