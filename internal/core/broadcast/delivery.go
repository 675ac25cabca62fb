package broadcast

import (
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/dedup"
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast/internal/drop"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// accept takes a broadcast that has just become complete. It marks the broadcast as heard and
// delivers it, unless it has to wait for earlier ones.
func (in *intake) accept(now member.Time, b *broadcast) {
	o := b.origin
	var c wire.Content
	if c.Decode(b.content) != nil { // the chunks make no valid content
		in.drops[drop.Content]++
		o.Mark(b.seq)
		b.delivered = true
		in.advance(now, o)
		return
	}
	b.ordered = c.Ordered
	o.Mark(b.seq)
	o.late = now.Sub(b.born) > newsMin/2
	o.tellLate(now)
	if b.repaired { // others may lack it, too
		in.digests.onPull(now)
	}
	in.digests.announce(now, o)
	in.repairs.got(now, o, b.seq)
	switch {
	case !b.ordered:
		in.deliverContent(now, b, &c)
	case o.overtaken:
		b.delivered = true
		o.missed = max(o.missed, b.seq)
		in.miss(o.life(), 1)
	case o.Base()+1 == b.seq:
		in.deliverContent(now, b, &c)
	case o.Base() == 0 && in.cfg.Take != nil: // the earlier writes are most likely older than this node; their versions tell
		in.deliverContent(now, b, &c)
	default:
		o.held++
		in.stats.Held++
	}
	in.advance(now, o)
	if !o.Complete() {
		in.repairs.expect(now, o, o.Top())
	}
}

func (in *intake) deliver(now member.Time, b *broadcast) {
	var c wire.Content
	if c.Decode(b.content) == nil { // it was decoded before
		in.deliverContent(now, b, &c)
	}
}

func (in *intake) deliverContent(now member.Time, b *broadcast, c *wire.Content) {
	b.delivered = true
	o := b.origin
	o.orderedSeen = o.orderedSeen || b.ordered
	if o.id == in.cfg.ID {
		return
	}
	in.stats.Delivered++
	if b.repaired {
		in.stats.Repaired++
	}
	if c.Query {
		in.queries.question(now, b, c)
		return
	}
	if f := c.Filter(); c.Filtered() && !in.Matches(&f) {
		return // this node only passes it on
	}
	e := effect.Event{
		Kind: effect.MessageReceived, ID: o.id, Epoch: o.epoch, Seq: b.seq, Key: in.topics.name(c.Topic),
		Value: c.Payload, Hops: b.hops, Ordered: b.ordered,
	}
	if in.cfg.Take != nil {
		taken := e // with &e, the event of each message would be allocated on the heap
		b.refused = !in.cfg.Take(now, &taken)
		return
	}
	in.cfg.Out.Report(e)
}

// advance raises the base past broadcasts that have come and follow it without a gap.
func (in *intake) advance(now member.Time, o *origin) {
	for o.MayHaveAbove() && o.Has(o.Base()+1) {
		o.Step()
		in.release(now, o, o.Base())
	}
	if o.Complete() {
		in.repairs.end(o)
	}
}

// release delivers an ordered broadcast that was held, since all earlier ones have come or were
// given up.
func (in *intake) release(now member.Time, o *origin, seq uint64) {
	if o.held == 0 {
		return
	}
	if b := in.window.find(o, seq); b != nil && b.ordered && !b.delivered {
		o.held--
		in.deliver(now, b)
	}
}

// deliverHeld delivers the ordered broadcasts of an origin that wait for earlier ones, and gives up
// the earlier ones.
func (in *intake) deliverHeld(now member.Time, o *origin) {
	if o.held > 0 {
		in.giveUp(now, o, o.Top())
	}
}

// giveUp stops waiting for missing broadcasts up to a number. It raises the base to that number,
// and then past the broadcasts that follow without a gap.
func (in *intake) giveUp(now member.Time, o *origin, to uint64) {
	for i := len(in.partials) - 1; i >= 0; i-- { // broadcasts of which chunks are missing
		if b := in.partials[i]; b.origin == o && b.seq <= to {
			in.evict(now, b)
		}
	}
	if to > o.Base() {
		o.cameAt = now
	}
	missed := uint64(0)
	for o.Base() < to && o.MayHaveAbove() {
		heard := o.Has(o.Base() + 1)
		o.Step()
		if heard {
			in.release(now, o, o.Base())
		} else if o.Base() > o.excused {
			missed++
		}
	}
	if o.Base() < to { // no broadcast above the base has come
		missed += to - min(max(o.Base(), o.excused), to)
		o.StartAt(to)
	}
	o.RaiseTop(o.Base())
	o.raiseFloor(to)
	if missed > 0 {
		o.missed = max(o.missed, to)
		in.miss(o.life(), missed)
		o.newsUntil = max(o.newsUntil, now.Add(lossNews))
	}
	in.advance(now, o)
}

// lossNews is how long a node tells others of broadcasts that it has missed, since they may have
// missed them as well. It is enough for ten comparisons, each of which more than doubles the number
// of members that know.
const lossNews = 10 * exchangeEvery

// miss reports how many broadcasts will never be delivered.
func (in *intake) miss(l dedup.Life, missed uint64) {
	in.stats.Missed += missed
	in.cfg.Out.Report(effect.Event{Kind: effect.MessageMissed, ID: l.ID, Epoch: l.Epoch, Count: int(min(missed, 1<<31-1))})
}

// excuse takes note that broadcasts up to a number were published before this node joined, and do
// not count as missed. It does so only while this node is new, and has none of the origin.
func (in *intake) excuse(now member.Time, o *origin, upTo uint64) {
	if o.Base() == 0 && !o.MayHaveAbove() && in.digests.isNew(now) {
		o.excused = max(o.excused, upTo)
	}
}
