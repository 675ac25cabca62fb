package broadcast

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/dedup"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/drop"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// intake takes in the broadcasts that arrive. It joins their chunks, puts them into the window, and
// delivers them, the ordered ones in their order. It tells digests which broadcasts are new here,
// and repairs which are missing.
type intake struct {
	*common
	window  *window
	queries *queries
	digests *digests
	repairs *repairs

	partials []*broadcast // broadcasts of which chunks are missing
}

// contentOverhead is the most that a topic and a filter add to a payload.
const contentOverhead = 16 << 10

// take stores the broadcast or chunk of a relay. fresh reports whether it is new here. ok is false
// if it was refused; then it must not be acknowledged. b is nil if
// the broadcast is no longer kept.
func (in *intake) take(now member.Time, o *origin, r *wire.Relay, from *link) (b *broadcast, fresh, ok bool) {
	if r.Seq > o.Base()+dedup.AheadMax && in.cfg.Timing.HeardDelay < 0 {
		in.giveUp(now, o, r.Seq-1) // no digest will say that the earlier ones are past
	}
	b = in.window.find(o, r.Seq)
	size := len(r.Body)
	if r.Chunked {
		size = r.Size
	}
	switch {
	case b != nil && b.notice != r.Notice && r.Delegate, in.isNoticeForHere(r):
		return nil, false, false // another delegate will get the span
	case o.Has(r.Seq):
		if b == nil {
			in.takeLate(now, o, r)
		}
		return b, false, true
	case r.Seq > o.Base()+dedup.AheadMax:
		in.drops[drop.Window]++
		return nil, false, false
	case size > in.cfg.Limits.MessageSize+contentOverhead || b != nil && (b.size != size || !r.Chunked):
		in.drops[drop.Size]++
		return nil, false, false
	case r.Chunked:
		return in.takeChunk(now, o, b, r, from)
	}
	b = in.keep(now, o, r.Seq, size)
	if b == nil {
		return nil, false, true
	}
	b.born, b.hops, b.repaired, b.notice = now.Add(-r.Age), r.Hops, r.Repair, r.Notice
	b.content = append(make([]byte, 0, size), r.Body...)
	in.accept(now, b)
	return b, true, true
}

// takeLate gives Config.Take a message that may have been given up while it waited in a queue.
func (in *intake) takeLate(now member.Time, o *origin, r *wire.Relay) {
	var c wire.Content
	if !in.takesLate(r) || c.Decode(slices.Clone(r.Body)) != nil || c.Query || c.Ordered {
		return
	}
	in.deliverContent(now, &broadcast{origin: o, seq: r.Seq, hops: r.Hops}, &c)
}

// takesLate reports whether a relay is of use although its broadcast was given up: it is whole, and may be taken twice.
func (s *common) takesLate(r *wire.Relay) bool {
	return s.cfg.Take != nil && (!r.Chunked || r.Size == len(r.Body))
}

// takeOwn stores a broadcast of this node.
func (in *intake) takeOwn(now member.Time, o *origin, seq uint64, content []byte) *broadcast {
	b := in.keep(now, o, seq, len(content))
	b.content, b.born, b.delivered = content, now, true
	b.chunked = len(content)+relayOverhead > in.cfg.PayloadMax
	b.offset = in.window.owed.Append(broadcastCost + b.size)
	o.Mark(seq)
	in.advance(now, o)
	in.digests.announce(now, o)
	return b
}

// keep adds a new broadcast to the window. If there is not enough room, it evicts others. It returns nil if one
// of those was ordered and waited for this one, which is then given up; that cannot happen to a broadcast of this node.
func (in *intake) keep(now member.Time, o *origin, seq uint64, size int) *broadcast {
	in.makeRoom(now, o, broadcastCost+size)
	if o.id != in.cfg.ID && o.Has(seq) {
		return nil
	}
	o.cameAt = now
	return in.window.add(o, seq, size)
}

// makeRoom evicts broadcasts until size more bytes of an origin fit into the window.
func (in *intake) makeRoom(now member.Time, o *origin, size int) {
	for b := in.window.victim(o, size); b != nil; b = in.window.victim(o, size) {
		in.keepNews(b)
		in.evict(now, b)
	}
}

// evict removes a broadcast from the window. If it is an ordered broadcast that waits for earlier
// ones, it is delivered first, and the earlier ones are given up.
func (in *intake) evict(now member.Time, b *broadcast) {
	if b.kept && b.ordered && !b.delivered && b.content != nil && b.seq > b.origin.Base() {
		in.giveUp(now, b.origin, b.seq)
	}
	if !b.kept {
		return
	}
	if b.parts != nil {
		in.partials = without(in.partials, b)
	}
	in.window.remove(b)
}

// expire evicts the broadcasts that have expired.
func (in *intake) expire(now member.Time) {
	for b := in.window.expired(now); b != nil; b = in.window.expired(now) {
		b.origin.expired = max(b.origin.expired, b.seq)
		if in.digests.met == member.Never && in.isOwn(b) { // nobody has missed it
			in.rollback.Exempt(b.seq)
		}
		in.keepNews(b)
		in.evict(now, b)
	}
}

// clear drops all broadcasts of an origin whose epoch has ended.
func (in *intake) clear(now member.Time, o *origin) {
	for o.oldest != nil {
		in.evict(now, o.oldest)
	}
	in.repairs.end(o)
	in.digests.withdraw(o)
}

// newsMin is how long members compare what they have heard of a broadcast, even if its payload is kept
// for less. By then a member that is cut off has usually been declared dead, and is told on its return.
const newsMin = time.Minute

// keepNews lets digests go on listing the origin of a broadcast that is about to be evicted.
func (in *intake) keepNews(b *broadcast) {
	b.origin.newsUntil = max(b.origin.newsUntil, b.born.Add(max(in.cfg.Timing.Window, newsMin)))
}
