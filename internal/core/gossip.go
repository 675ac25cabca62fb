package core

import (
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/rumor"
	"github.com/hearsay-gossip/hearsay/internal/core/swim"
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
	urgent   int          // the number of urgent pushes that are left
	contacts []effect.Contact
}

// urgentPushes reach nearly all members, if each makes as many.
const urgentPushes = 2

// onEvent makes the next pushes urgent if they have news of a suspicion.
func (g *gossip) onEvent(kind effect.Kind) {
	switch kind {
	case effect.MemberSuspected, effect.SuspicionConfirmed, effect.MemberRefuted, effect.SelfRefuted, effect.MemberDied:
		g.urgent = urgentPushes
	}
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
		g.out.Last().Urgent = g.urgent > 0 && !g.swim.ShortOfCPU(now)
	}
	g.urgent = max(g.urgent-1, 0)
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
