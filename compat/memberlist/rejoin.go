package memberlist

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
)

// A first node has no seeds, so it knows nobody when it restarts. memberlist takes it back by gossiping to the dead for
// [Config.GossipToTheDeadTime]. hearsay's protocol cannot reach a new process in that way. So for the same time the
// members ask at a dead member's address whether a lone process with its name runs there, and join that. It still counts
// as lone if it knows only members that this cluster has lost: those that restart with it have it as their seed.
//
// The question is a push/pull without members or state. Every release answers it, memberlist too, and learns nothing
// from it. A process that knows other nodes, or has tried to join any, is left alone. But nothing tells the first node from
// a stranger with its name and address that has done neither yet.

// seekers is how many members of a cluster ask for a dead one in each probe period, on average.
const seekers = 3

// sought returns the dead members for which this node asks now. The lock is held.
func (m *Memberlist) sought(now time.Time) (due []gap) {
	if m.protocol() == byLegacy { // its gossip reaches them
		return nil
	}
	size := m.roster.size(now, m.settings.GossipToTheDeadTime)
	for _, n := range m.roster.newlyDead(now) {
		if rand.IntN(size) < seekers {
			due = append(due, gap{byHearsay, n.Name, n.addrPort()})
		}
	}
	return due
}

// takeBack joins the process at the address of a dead member, if it has that member's name and is alone. It asks
// twice, a probe period apart, since a process of another cluster is alone between its Create and its Join, too.
func (m *Memberlist) takeBack(g gap) {
	if m.findLone(g) == nil || !sleep(m.ctx, m.probePeriod) {
		return
	}
	answer := m.findLone(g)
	if answer == nil {
		return
	}
	if answer.Greeting.ID == "" { // it speaks only memberlist's protocol
		g.missing = byLegacy
	}
	m.bridge(g)
}

// findLone returns the answer of the process at a member's address, if it has that member's name and is alone.
func (m *Memberlist) findLone(g gap) *legacyMessage {
	ctx, cancel := m.within(m.patience())
	defer cancel()
	var answer *legacyMessage
	err := errClosed
	if m.dual {
		answer, err = m.askIfAlone(ctx, g, overLegacy)
	}
	if errors.Is(err, errClosed) {
		answer, err = m.askIfAlone(ctx, g, overHearsay)
	}
	isSought := func(its legacyMember) bool { return its.Name == g.name && its.State == legacyAlive }
	isStranger := func(its legacyMember) bool {
		return !view(m, func() bool { return m.roster.hasLost(its.Name, unmapped(its.Addr)) })
	}
	if err != nil || !slices.ContainsFunc(answer.Members, isSought) || slices.ContainsFunc(answer.Members, isStranger) {
		return nil
	}
	return answer
}

// askIfAlone sends the question by one protocol.
func (m *Memberlist) askIfAlone(ctx context.Context, g gap, w wrapping) (*legacyMessage, error) {
	s, err := m.openStream(ctx, Address{Addr: g.addr.String(), Name: g.name}, w, m.patience())
	if err != nil {
		return nil, err
	}
	defer s.close()
	return s.ask(&legacyMessage{Type: legacyTypePushPull, Greeting: legacyGreeting{To: g.name, Bare: true}})
}

// answerIfAlone answers the question. Its list of members alone would not show that this node has seeds, has
// lost members that hearsay will find again, or has members that speak only hearsay's protocol.
func (m *Memberlist) answerIfAlone(s *stream, w wrapping) error {
	answer := m.offer(&legacyMessage{}, w)
	unlisted := func(seen hearsay.Member) bool {
		p := m.process(seen.ID)
		named := func(its legacyMember) bool { return p != nil && its.Name == p.node.Name }
		return !seen.Self && !slices.ContainsFunc(answer.Members, named)
	}
	if m.seeded.Load() > 0 || slices.ContainsFunc(m.node.Members(), unlisted) {
		return s.send(&legacyMessage{Type: legacyTypeError, Payload: []byte("this node belongs to a cluster")})
	}
	return s.send(answer)
}
