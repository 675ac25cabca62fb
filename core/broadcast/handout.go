package broadcast

import (
	"cmp"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
	"github.com/hearsay-gossip/hearsay/wire"
)

// handouts gives the chunks of this node's large broadcasts to helpers, which pass them on. Only a few are under
// way at a time: connections share the uplink evenly, so if all chunks were sent at once, all would arrive at the
// end, and only then could the helpers begin. And a slow helper, which has yet to acknowledge, gets no more.
type handouts struct {
	waiting []handout
	given   uint32 // chunks so far; each has its number as [piece.turn]
	settled uint32 // the highest turn that was acknowledged or is overdue, so that no silent helper holds up others
	total   uint64 // as given, but it never wraps around
	extra   int    // what the window has beyond handoutsMin
}

// handout is a broadcast of which chunks are left, from push.chunk on. They are for one zone, or for all if that is 0.
type handout struct {
	push
	zone wire.Zone
}

const (
	// handoutsMin and handoutsMax bound the window of chunks under way.
	handoutsMin, handoutsMax = 16, 512
	// handoutQueue is how long a chunk may wait for the uplink before the window shrinks.
	handoutQueue = 100 * time.Millisecond
)

// share adds a broadcast to the handouts. Its tally stays open until the last chunk is given.
func (tr *tree) share(now member.Time, p push, zone wire.Zone) {
	p.chunk = 0
	p.broadcast.ref()
	p.tally.open++
	p.tally.prompt++
	tr.stats.QueueBytes += p.broadcast.size
	tr.handouts.waiting = append(tr.handouts.waiting, handout{p, zone})
	tr.handOut(now)
}

// handOut gives out as many chunks as the window allows.
func (tr *tree) handOut(now member.Time) {
	hs := &tr.handouts
	for len(hs.waiting) > 0 && int(hs.given-hs.settled) < handoutsMin+hs.extra {
		h := &hs.waiting[0]
		b := h.broadcast
		p, at := h.push, position(tr.cfg.ID)
		helpers := tr.helpers(h.zone)
		to := tr.fairHelper(now, p, helpers)
		if to != nil && to.lanes[wire.LaneBulk].full() && hs.given-hs.settled >= handoutsMin {
			// It would wait for this helper, although another may have room sooner. The first handoutsMin go
			// anyway, or other traffic that keeps the lanes full would hold them up for good.
			return
		}
		tr.stats.QueueBytes -= b.chunkSize(h.chunk)
		p.turn = hs.given + 1
		if tr.entrust(now, p, to, h.zone) {
			hs.charge(to, len(helpers))
		} else { // the helpers have gone, or have no room
			tr.spread(now, h.push, wire.Span{After: at, To: at, Zone: h.zone}, nil)
		}
		if h.chunk++; h.chunk == wire.Chunks(b.size) {
			b.handed = now
			tr.receipts.unblock(h.tally)
			tr.receipts.closePiece(now, h.tally)
			tr.links.window.unref(b)
			*h = handout{}
			hs.waiting = hs.waiting[1:]
		}
	}
}

// holds reports whether a chunk has yet to be given out, or any if that is small.
func (hs *handouts) holds(b *broadcast, chunk int) bool {
	return slices.ContainsFunc(hs.waiting, func(h handout) bool { return h.broadcast == b && (chunk == small || chunk >= h.chunk) })
}

// charge counts a chunk that one of some helpers got. It may take a third more than an equal share before it is ahead.
func (hs *handouts) charge(to *link, helpers int) {
	hs.given++
	hs.total++
	to.handed = max(to.handed, hs.total) + uint64(helpers)*3/4
}

// fairHelper returns the helper for the next chunk. One that is ahead of the others by more than a chunk lets them go first: its
// quick acks say nothing about its uplink, on which each chunk goes out many times. But those that take twice as long get less.
func (tr *tree) fairHelper(now member.Time, p push, helpers []int) *link {
	ahead := func(l *link) bool { return l.handed > tr.handouts.total+uint64(len(helpers)) }
	best := tr.nextHelper(now, p, helpers, func(*link) bool { return false })
	if best == nil || !ahead(best) {
		return best
	}
	limit := 2 * best.lanes[wire.LaneBulk].rtt.Mean
	return cmp.Or(tr.nextHelper(now, p, helpers, func(l *link) bool {
		lane := &l.lanes[wire.LaneBulk]
		return ahead(l) || (lane.full() && lane.delay(now) > limit)
	}), best)
}

// settle takes note that a piece was acknowledged or is overdue. Opening a connection takes three round trips, and the ack one more.
func (hs *handouts) settle(now member.Time, p *piece, roundTrip time.Duration) {
	if p.turn == 0 {
		return
	}
	if int32(p.turn-hs.settled) > 0 {
		hs.settled = p.turn
	}
	p.turn = 0
	switch {
	case now.Sub(p.first) > handoutQueue+4*roundTrip:
		hs.extra = max(hs.extra-1, 0)
	case len(hs.waiting) > 0:
		hs.extra = min(hs.extra+1, handoutsMax-handoutsMin)
	}
}

// settleLane settles the handouts on a lane whose peer is late, also those that wait behind others.
func (hs *handouts) settleLane(now member.Time, l *lane, roundTrip time.Duration) {
	for n := l.first; n != l.next && hs.settled != hs.given; n++ {
		hs.settle(now, l.at(n), roundTrip)
	}
}

// helpers returns the members that share the chunks for a zone, or for all if that is 0. It returns none if
// they are too few to be worth the hop.
func (tr *tree) helpers(key wire.Zone) []int {
	z := tr.zoning()
	var helpers []int
	switch {
	case tr.cfg.Hub:
	case key != 0:
		if to := z.find(key); to != nil {
			helpers = to.members
		}
	case z.usable && len(z.all) > 1 && 2*len(z.all[0].members) >= len(z.all)-1 && !tr.isCutFrom(&z.all[0]):
		// Each sends a copy to every other zone. If they are too few for that, one more crossing costs less than their time.
		return z.all[0].members
	default:
		helpers = tr.members(wire.Span{})
	}
	if len(helpers) < 2 {
		return nil
	}
	return helpers
}
