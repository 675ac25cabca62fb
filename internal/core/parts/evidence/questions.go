package evidence

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/freshness"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// echoMax is how late an answer may be.
const echoMax = time.Minute

// AddEcho adds the time of a question to it. The peer repeats that in its answer.
func (c *Collector) AddEcho(now member.Time) {
	c.echo.Value = c.base + uint32(now/member.Time(time.Millisecond))
	c.out.Add(&c.echo)
}

// RepeatEcho adds the echo of a question to the answer that was just made, if both exist.
func (c *Collector) RepeatEcho(now member.Time, from effect.Peer, echo *wire.Echo) {
	if echo != nil && c.out.Reopen(from.ID, from.Addr, from.Lane) {
		c.out.Add(echo)
		c.addUnsure(now, from.ID)
	}
}

// addUnsure marks an answer that is no evidence for facts, or names metadata that is overdue here.
func (c *Collector) addUnsure(now member.Time, to member.NodeID) {
	if mark, needed := c.ledger.Mark(now, to); needed {
		c.unsure = mark
		c.out.Add(&c.unsure)
	}
}

// askedAt returns when this node asked the question whose echo an answer has; false if it did not.
func (c *Collector) askedAt(now member.Time, echo *wire.Echo) (member.Time, bool) {
	millis := now / member.Time(time.Millisecond)
	if echo == nil {
		return 0, false
	}
	asOf := (millis - member.Time(c.base+uint32(millis)-echo.Value)) * member.Time(time.Millisecond)
	return asOf, asOf >= 0 && now.Sub(asOf) < echoMax
}

// weigh takes the mark of an answer to a question that was asked at asOf. It returns as of which time the
// answer is evidence for facts.
func (c *Collector) weigh(now member.Time, from effect.Peer, mark *wire.Unsure, asOf member.Time) member.Time {
	unsure := mark != nil
	if unsure && !mark.Holder.IsZero() {
		c.ledger.Told(now, asOf, mark)
		unsure = false
	}
	return c.ledger.Weigh(now, from.ID, asOf, unsure)
}

// mayAsk reports whether a peer may be sent a question out of turn, and pays for that.
func (c *Collector) mayAsk(now member.Time, id member.NodeID) bool {
	return !c.swim.Busy(now, id) && c.control.Spend(now, congestion.Repair)
}

// Waits reports whether the sender of a digest waits for evidence, so that it must be answered even if nothing differs:
// the write that made its ping differ may have come since. It says so once for each such ping.
func (c *Collector) Waits(id member.NodeID) bool {
	waits := c.differed == id
	if waits {
		c.differed = member.NodeID{}
	}
	return waits
}

// OnEntries takes the answer to a digest, after anti-entropy has read it. It returns as of when that is evidence for metadata
// and for facts; false if this node has not asked.
func (c *Collector) OnEntries(now member.Time, from effect.Peer, with wire.Trailers) (asOf, factsAsOf member.Time, asked bool) {
	asOf, asked = c.askedAt(now, with.Echo)
	if !asked {
		return 0, 0, false
	}
	factsAsOf = c.weigh(now, from, with.Unsure, asOf)
	c.ledger.Prove(now, freshness.Metadata, from.ID, asOf)
	return asOf, factsAsOf, true
}

// askVector asks a peer which writes of facts it knows, in some slices. It does so once a period,
// unless the evidence is running out.
func (c *Collector) askVector(now member.Time, peer effect.Peer, covered uint64) {
	spared := c.swim.Busy(now, peer.ID) && !c.ledger.WasAway(peer.ID) // prompt members of this side may have no evidence to give
	if covered == 0 || spared || c.node.AwaitsVector(now) || !c.ledger.WantsVector(now, peer.ID) {
		return
	}
	if now.Sub(c.asked) < c.control.Rest(now) && c.ledger.Stale(now, freshness.Facts) { // until then it must find out that it is
		return
	}
	inTurn := now.Sub(c.asked) >= c.period
	if !inTurn && (!c.ledger.Needs(now, freshness.Facts) || !c.mayAsk(now, peer.ID)) {
		return
	}
	c.asked = now
	c.want = wire.Vector{Want: true, Covered: covered}
	c.out.Open(peer.ID, peer.Addr, peer.Lane)
	c.out.Add(&c.want)
	c.AddEcho(now)
}

// OnVector takes a vector if it answers askVector, and reports whether it does. Such an answer must not count as a
// request for writes, which its sender may be getting from another member. body is the encoded vector.
func (c *Collector) OnVector(now member.Time, from effect.Peer, v *wire.Vector, body []byte, with wire.Trailers) (handled bool) {
	if with.Echo == nil || !v.Ask {
		return false
	}
	asOf, asked := c.askedAt(now, with.Echo)
	if !asked {
		return true
	}
	c.ledger.Owes(now, from.ID, c.weigh(now, from, with.Unsure, asOf), body)
	if from.Lane == effect.Stream && c.routes.Lane(from.ID) == effect.Stream { // no ping with roots reaches this peer
		c.facts.OnDifference(now, from)
	}
	return true
}
