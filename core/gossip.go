package core

import (
	"time"

	"github.com/hearsay-gossip/hearsay/core/effect"
	"github.com/hearsay-gossip/hearsay/core/rumor"
	"github.com/hearsay-gossip/hearsay/core/swim"
	"github.com/hearsay-gossip/hearsay/member"
)

// gossip spreads rumors: it pushes them to random members while there are hot ones, and fills
// the room that is left in every datagram with them (SWIM section 4.1).
type gossip struct {
	swim     *swim.Machine
	out      *effect.Out
	interval time.Duration // between two pushes
	fanout   int           // members that a push goes to

	rumors   rumor.Queue
	rest     effect.Timer // before the next push
	contacts []effect.Contact
}

// push opens a datagram to each of a few random members, if that is due. Rumors are added when
// packets are made of all sends. The first rumor of an idle node is pushed in the same step.
func (g *gossip) push(now Time) {
	if now < g.deadline() {
		return
	}
	g.rest.Start(now, g.interval)
	g.contacts = g.swim.Ready(now, g.contacts[:0], g.fanout)
	for _, c := range g.contacts {
		g.out.Open(c.ID, c.Addr, effect.Datagram)
	}
	if len(g.contacts) == 0 { // there is nobody to send them to, and the queue would only grow
		g.rumors.Forget(func(effect.RumorKey) bool { return true })
	}
}

// deadline returns when the next push is due.
func (g *gossip) deadline() Time {
	if g.rumors.Len() == 0 {
		return member.Never
	}
	return g.rest.End()
}
