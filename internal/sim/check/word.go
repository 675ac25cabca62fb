package check

import (
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/core"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// follows says after which states an event about a member may come, as a set of 1<<state; events of
// other kinds say nothing about a state. State 0 is a member that no event has mentioned. It may
// still be listed as dead or left, since there is no event about old news.
var follows = [256]uint8{
	effect.MemberJoined:    1<<0 | 1<<member.Dead | 1<<member.Left,
	effect.MemberUpdated:   1 << member.Alive,
	effect.MemberSuspected: 1 << member.Alive,
	effect.MemberRefuted:   1<<0 | 1<<member.Suspect | 1<<member.Dead,
	effect.MemberDied:      1 << member.Suspect,
	effect.MemberLeft:      1<<0 | 1<<member.Alive | 1<<member.Suspect | 1<<member.Dead | 1<<member.Left, // it came back unseen
	effect.MemberForgotten: 1<<0 | 1<<member.Dead | 1<<member.Left,
}

// says is the state of a member after an event; 0 if that does not follow from the event.
var says = [256]member.State{
	effect.MemberJoined: member.Alive, effect.MemberUpdated: member.Alive, effect.MemberSuspected: member.Suspect,
	effect.MemberRefuted: member.Alive, effect.MemberDied: member.Dead, effect.MemberLeft: member.Left,
}

// checkEvent checks an event about a member against the earlier ones.
func (c *Checker) checkEvent(node int, now time.Duration, e *core.Event) {
	who, known := c.cluster.Index(e.ID)
	c.counts[M1]++
	if !known || !c.began(who, lifeOf(e.Claim), now) {
		c.fail(M1, node, now, "%s, a life that never began", e.Describe())
		return
	}
	from := follows[e.Kind]
	if from == 0 || who == node {
		return
	}
	b := &c.beliefs[node][who]
	legal := from>>b.claim.State&1 != 0 && (says[e.Kind] == 0 || says[e.Kind] == e.Claim.State)
	c.counts[M3]++
	if !legal {
		c.fail(M3, node, now, "%s, after %v of node %d", e.Describe(), b.claim, who+1)
	}
	c.checkOrder(node, who, now, b, e)
	switch e.Kind {
	case effect.MemberForgotten:
		*b = belief{}
		return
	case effect.MemberSuspected:
		if c.sunny {
			c.fail(F2, node, now, "%s, though nothing is wrong with node %d", e.Describe(), who+1)
		}
		b.since = now
		c.checkAccuser(node, now, e)
	case effect.MemberDied:
		c.onDied(node, who, now, b, e)
	}
	b.claim = e.Claim
}

// checkOrder checks that claims only grow, and that a member which was gone comes back in a later
// life.
func (c *Checker) checkOrder(node, who int, now time.Duration, b *belief, e *core.Event) {
	before := b.claim
	switch {
	case before.State == 0 || e.Kind == effect.MemberForgotten:
	case before.State.Gone() && !e.Claim.State.Gone():
		c.counts[M4]++
		if !lifeOf(before).before(lifeOf(e.Claim)) {
			c.fail(M4, node, now, "%s revives node %d, %v", e.Describe(), who+1, before)
		}
	default:
		c.counts[M3]++
		if !e.Claim.Supersedes(before) {
			c.fail(M3, node, now, "%s does not supersede %v of node %d", e.Describe(), before, who+1)
		}
	}
}

// onDied checks that a member was suspected for long enough before it was declared dead, so that it
// could deny that. A process that has ended may be declared dead sooner, if its host refuses
// streams, and so may an unreachable member that an operator retires.
func (c *Checker) onDied(node, who int, now time.Duration, b *belief, e *core.Event) {
	if c.warped[node] || c.isRetiring || c.MayRefuse(who, e.Claim.Epoch) {
		return
	}
	c.counts[F1]++
	if waited := now - b.since; waited < c.minimum {
		c.fail(F1, node, now, "%s, suspected for %v, at least %v", e.Describe(), waited, c.minimum)
	}
}

// isRetirement reports whether the first of a step's remaining events is a death that the node turns into a leave in the same step.
func isRetirement(events []core.Event) bool {
	died := &events[0]
	return died.Kind == effect.MemberDied && slices.ContainsFunc(events, func(e core.Event) bool {
		return e.Kind == effect.MemberLeft && e.ID == died.ID && e.By != e.ID
	})
}

// checkAccuser checks that a node ignores accusations by members that it lists as dead or left.
func (c *Checker) checkAccuser(node int, now time.Duration, e *core.Event) {
	by, known := c.cluster.Index(e.By)
	if !known || by == node {
		return
	}
	c.counts[F3]++
	if s := c.beliefs[node][by].claim.State; s == member.Dead || s == member.Left {
		c.fail(F3, node, now, "%s, which it holds %v", e.Describe(), s)
	}
}

// ended reports whether the process of a node in some epoch has ended, or one of them if two used
// that epoch.
func (c *Checker) ended(node int, epoch member.Epoch) bool {
	m := c.cluster.Machine(node)
	return m == nil || m.Member(0).Claim.Epoch != epoch || c.subjects[node].reused
}

// StateName returns a state in words: "unknown" for 0, which stands for a member that is not listed.
func StateName(s member.State) string {
	if s == 0 {
		return "unknown"
	}
	return s.String()
}
