package broadcast

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// expect takes note that broadcasts of an origin up to top exist, and that some of them are missing
// here. If that is so, it sets when to ask for them.
func (rp *repairs) expect(now member.Time, o *origin, top uint64) {
	r := o.repair
	if r == nil {
		if o.Complete() {
			return
		}
		r = &repair{due: member.Never}
		o.repair = r
		rp.origins = append(rp.origins, o)
	}
	r.ages.Trim(o.Base())
	r.ages.Add(now, top)
	r.due = min(r.due, max(r.retry, r.ages.Oldest().Add(rp.pullDelay())))
	rp.due = min(rp.due, r.due)
}

// offered takes note that a peer has missing broadcasts of an origin, and no longer keeps those up to
// its floor.
func (rp *repairs) offered(now member.Time, o *origin, a offer) {
	rp.expect(now, o, a.Top)
	r := o.repair
	if r == nil {
		return
	}
	r.sources.Add(a)
	if soon := now.Add(pullEvery); r.retry > soon { // the next pull is far away, so it is sent sooner, and to this peer
		r.sources.Prefer(a.From)
		r.retry, r.due = soon, soon
	}
	if a.From.peer.ID == o.id && !rp.cfg.Batched {
		r.offer.Start(now, rp.cfg.Timing.Window/2)
	}
	if a.Floor > o.Base() {
		r.noLongerKept(now, a.Floor)
	}
	rp.due = min(rp.due, r.due)
}

// got takes note that a broadcast has come. If it was the last one that a pull asked for, and more
// broadcasts of the origin are missing, the next pull is due at once.
func (rp *repairs) got(now member.Time, o *origin, seq uint64) {
	r := o.repair
	if r == nil {
		return
	}
	rp.window.onUnderWay(now, now.Sub(r.knownSince(now, seq)), true)
	if seq <= r.dropped { // another peer still keeps them
		r.dropAt = now.Add(dropPatience)
	}
	awaited, complete := r.pulls.OnArrival()
	if awaited {
		rp.cfg.Congestion.Budget.Repaired(now)
	}
	if complete {
		r.retry, r.due = now, now
		rp.due = now
	}
}

// onAnswer takes note of a relay that answers a pull. b may be nil. A second copy of a chunk is no progress. If it has waited for
// the link, this node asks faster than that carries the answers, so pulls for that origin pause for as long.
func (rp *repairs) onAnswer(now member.Time, b *broadcast, r *wire.Relay, fresh bool) {
	if fresh || !r.Chunked {
		rp.window.onRepair(now, r.Age)
		return
	}
	if b == nil || b.origin.repair == nil || rp.cfg.Batched {
		return
	}
	if waited := now.Sub(b.born) - r.Age; waited >= narrowAfter {
		b.origin.repair.glutted.Start(now, min(waited, bulkTimeoutMax))
	}
}

// setRoom records whether there was room for a new chunked broadcast of an origin. If there was
// none, the broadcast was refused, and is pulled when there is room.
func (rp *repairs) setRoom(o *origin, room bool) { o.repair.noRoom = !room }

// gotChunk takes note that a chunk of an unfinished broadcast has come from a peer. If it was the last
// one of a pull, and no chunks have come unasked meanwhile, the next pull need not wait.
func (rp *repairs) gotChunk(now member.Time, b *broadcast, from *link, r *wire.Relay) {
	p := b.parts
	first := p.source == nil
	if first { // a digest may have told of the broadcast while this chunk waited for the link
		rp.backlog.OnFirstChunk(b.born.Sub(b.origin.repair.knownSince(now, b.seq)))
	}
	rp.window.onUnderWay(now, now.Sub(min(b.born, b.origin.repair.knownSince(now, b.seq))), true)
	p.source, p.fruitless = from, 0
	p.due = now.Add(rp.stallWait())
	switch {
	case !r.Repair:
		p.asked = 0
		rp.backlog.OnPushed(now, r.Age, first)
		if first { // a node that only receives has no other sign of a backlog
			rp.cfg.Congestion.Streams.OnStreamWait(now, b.origin.id, now.Sub(b.origin.repair.knownSince(now, b.seq)))
		}
		p.until = rp.backlog.Until()
	case first || p.asked == 1:
		p.asked, p.due = 0, now
	case p.asked > 0:
		p.asked--
	}
	rp.chunksDue = min(rp.chunksDue, p.due)
}

// end takes note that no broadcasts of an origin are missing any more, or that its epoch has ended.
func (rp *repairs) end(o *origin) {
	if o.repair != nil {
		o.repair = nil
		rp.origins = without(rp.origins, o)
	}
}

// pullDelay returns how long to wait for a broadcast that others have, since it may still be on its
// way, or wait for this node's turn at its origin.
func (rp *repairs) pullDelay() time.Duration {
	delay := min(rp.links.timeout(), pullDelayMax)
	if rp.inTurns(rp.now) {
		delay *= originsMax
	}
	return max(rp.cfg.Timing.PullDelay, delay)
}

// stallWait returns how long to wait for the next chunk before asking for the missing ones.
func (rp *repairs) stallWait() time.Duration { return max(4*rp.links.timeout(), bulkTimeoutMin) }

// knownSince returns when this node learnt that a broadcast exists. r may be nil.
func (r *repair) knownSince(now member.Time, seq uint64) member.Time {
	if r == nil {
		return now
	}
	return r.ages.KnownSince(now, seq)
}

// noLongerKept takes note that a peer no longer keeps the broadcasts up to a number. All members keep
// broadcasts for about the same time, so the others have probably dropped them as well.
func (r *repair) noLongerKept(now member.Time, upTo uint64) {
	if r.dropped == 0 {
		r.dropAt = now.Add(dropPatience)
	}
	r.dropped = max(r.dropped, upTo)
	r.due = min(r.due, r.dropAt)
}
