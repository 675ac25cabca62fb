package join

import (
	"github.com/hearsay-gossip/hearsay/internal/core/broadcast"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/facts"
	"github.com/hearsay-gossip/hearsay/internal/core/internal/flow"
	"github.com/hearsay-gossip/hearsay/internal/core/metadata"
	"github.com/hearsay-gossip/hearsay/internal/core/rumor"
	"github.com/hearsay-gossip/hearsay/internal/core/swim"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// Contact answers the joins of other nodes.
type Contact struct {
	node     Node
	reply    Reply
	swim     *swim.Machine
	metadata *metadata.Store
	facts    *facts.Store
	messages *broadcast.Machine
	rumors   *rumor.Queue
	incoming *flow.Receiver
	out      *effect.Out
	joiner   *Joiner // of this node, which may be joining too

	payloadMax int

	rush
	arrivals    arrivals
	advertising advertising

	// Reused.
	joinAck wire.JoinAck
	roots   wire.Roots
}

// OnJoin sends all that this node knows to a node that joins, or refers it to another member. The record of
// that node came in the same payload. If the member table had no room for it, the join is refused.
func (c *Contact) OnJoin(now member.Time, from effect.Peer, j *wire.Join) {
	c.reply.Begin(from)
	if _, known := c.swim.Lookup(from.ID); !known {
		c.reply.Next()
		c.addJoinAck(now, j.Seq, wire.JoinFull)
		return
	}
	addr, referred := c.refer(now, from, j)
	c.reply.Next()
	c.node.BeginAnswer(now, from.ID, !referred)
	if referred {
		c.out.Add(&wire.Referral{Seq: j.Seq, Addr: addr})
		return
	}
	c.reply.AddView(now, j.Seq)
	c.add(now, from)
	// If this join has begun a rush, the newcomers must be held before the next joiner is referred to one of them.
	// The timer of a busy node may be seconds late.
	c.reply.End(now)
	c.arrive(now, arrival{peer: from, isNews: c.isNews(from.ID)})
	c.Tick(now)
}

// EndView ends the answer to a join, after all members have been sent.
func (c *Contact) EndView(now member.Time, seq wire.Seq) {
	c.messages.AddBaseline()
	c.addJoinAck(now, seq, wire.JoinAccepted)
}

func (c *Contact) addJoinAck(now member.Time, seq wire.Seq, status wire.JoinStatus) {
	c.joinAck = wire.JoinAck{Seq: seq, Status: status}
	c.out.Add(&c.joinAck)
	c.node.AddTime(now)
	if roots, any := c.facts.Roots(); any { // so that the node asks for the shared facts at once
		c.roots = roots
		c.out.Add(&c.roots)
	}
}
