package memberlist

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay/member"
)

// A push/pull exchanges the members and the programs' states over one stream. As in memberlist, each
// side calls LocalState, then in a join NotifyMerge, then NotifyAlive and NotifyJoin for each
// member, and MergeRemoteState last.

var noID member.NodeID

// offer completes this node's side of a push/pull, whose state is already there.
func (m *Memberlist) offer(msg *legacyMessage, w wrapping) *legacyMessage {
	offer := *msg
	offer.Type = legacyTypePushPull
	if !m.held {
		offer.Greeting.ID, offer.Greeting.Name = m.id.String(), m.name
	}
	offer.Members = m.claims(w)
	return &offer
}

// claims returns the members that this node knows, for a push/pull.
func (m *Memberlist) claims(w wrapping) []legacyMember {
	return view(m, func() []legacyMember {
		if w == overLegacy {
			return m.old.Members()
		}
		claims := []legacyMember{claimOf(m.self)}
		for _, n := range m.roster.nodes() {
			claim := claimOf(n)
			if p := m.processes.holders[n.Name]; p != nil && m.doubts[p.id] != nil {
				claim.State = legacySuspect
			}
			claims = append(claims, claim)
		}
		for id, d := range m.doubts { // those that are gone, though hearsay would list them to a new node
			if seen, _ := m.node.LookupID(id); seen.Live() && !m.roster.shows(d.about.node.Name) {
				claim := claimOf(d.about.node)
				claim.State = legacyDead
				claims = append(claims, claim)
			}
		}
		return claims
	})
}

// pushPull sends this node's side to another node, and takes the members of the answer. The caller
// merges the state.
func (m *Memberlist) pushPull(ctx context.Context, addr netip.AddrPort, name string, w wrapping, own *legacyMessage) (*legacyMessage, error) {
	defer m.since(metricPushPull, time.Now())
	s, err := m.openStream(ctx, Address{Addr: addr.String(), Name: name}, w, m.patience())
	if err != nil {
		return nil, err
	}
	defer s.close()
	if !own.Greeting.Bare && own.Payload == nil { // a second attempt sends the same state
		own.Payload = append([]byte{}, m.localState(own.Join)...)
	}
	answer, err := s.ask(m.offer(own, w))
	if err != nil {
		return nil, err
	}
	if answer.Type != legacyTypePushPull {
		return nil, fmt.Errorf("answer of type %d to a push/pull", answer.Type)
	}
	if err := m.examine(answer, own.Join, w); err != nil {
		return nil, err
	}
	if why := answer.Greeting.Refusal; why != "" {
		return nil, fmt.Errorf("the other node refuses the join: %q", why)
	}
	if own.Join {
		m.distrust(answer.Members)
	}
	m.mergeMembers(answer, w)
	return answer, nil
}

// answerPushPull is the other side of [Memberlist.pushPull].
func (m *Memberlist) answerPushPull(s *stream, ask *legacyMessage, w wrapping) error {
	if to := ask.Greeting.To; to != "" && to != m.name {
		return s.send(&legacyMessage{Type: legacyTypeError, Payload: fmt.Appendf(nil, "this node is not %q", to)})
	}
	if ask.Greeting.Bare && len(ask.Members) == 0 {
		return m.answerIfAlone(s, w)
	}
	own := &legacyMessage{Join: ask.Join}
	if !ask.Greeting.Bare {
		own.Payload = m.localState(ask.Join)
	}
	var refusal error
	if w == overHearsay { // the other node would otherwise become a member by hearsay's own join
		if refusal = m.examine(ask, ask.Join, w); refusal != nil {
			own.Greeting.Refusal = refusal.Error()
		}
	}
	if err := s.send(m.offer(own, w)); err != nil {
		return err
	}
	s.close()
	if w == overLegacy {
		refusal = m.examine(ask, ask.Join, w)
	}
	if refusal != nil {
		return refusal
	}
	m.mergeMembers(ask, w)
	if ask.Greeting.Bare {
		return nil
	}
	if w == overHearsay {
		ctx, cancel := m.within(m.patience())
		defer cancel()
		if id, _ := member.ParseNodeID(ask.Greeting.ID); m.await(ctx, id) != nil {
			return errors.New("the other node has not completed its join")
		}
	}
	m.mergeState(ask.Payload, ask.Join)
	return nil
}

// examine returns an error if the other side of a push/pull must not be merged.
func (m *Memberlist) examine(theirs *legacyMessage, join bool, w wrapping) error {
	if size := len(theirs.Payload); size > m.stateLimit() {
		return fmt.Errorf("state of %d bytes: StateLimit is %d", size, m.stateLimit())
	}
	if err := legacyCheckVersions(slices.Concat(theirs.Members, m.claims(w))); err != nil {
		return err
	}
	merge := m.config.Merge
	if !join || merge == nil {
		return nil
	}
	nodes := make([]*Node, len(theirs.Members))
	for i := range theirs.Members {
		nodes[i] = nodeOf(&theirs.Members[i])
		nodes[i].State = NodeStateType(theirs.Members[i].State)
	}
	return merge.NotifyMerge(nodes)
}

// mergeMembers gives the members of a push/pull to memberlist's protocol. hearsay learns its own.
func (m *Memberlist) mergeMembers(theirs *legacyMessage, w wrapping) {
	if w != overLegacy {
		return
	}
	claims := slices.DeleteFunc(theirs.Members, func(c legacyMember) bool { return c.State == legacyAlive && !m.acceptsClaim(&c) })
	m.change(func(now time.Time) {
		m.old.Merge(now, claims)
		// If the sender has restarted, hearsay must not send to its former process any more.
		p := m.processes.holders[theirs.Greeting.Name]
		if p == nil || p.self || p.id.String() == theirs.Greeting.ID {
			return
		}
		if i := slices.IndexFunc(claims, func(c legacyMember) bool { return c.Name == p.node.Name }); i >= 0 && p.node.sameAddress(nodeOf(&claims[i])) {
			if said := m.roster.says(byLegacy, p.node.Name); said.node != nil {
				m.roster.withdraw(p.node.Name)
				m.giveUp(p, now)
			}
		}
	})
}

// localState asks the program for its state. This is also the moment at which memberlist would
// notice what the program has changed in its configuration, or in its own node.
func (m *Memberlist) localState(join bool) (state []byte) {
	m.reread()
	if d := m.config.Delegate; d != nil {
		state = d.LocalState(join)
	}
	m.gauge(metricLocalSize, len(state))
	return state
}

// mergeState gives the program the state of another node, after the events about its members.
func (m *Memberlist) mergeState(state []byte, join bool) {
	ctx, cancel := m.within(m.patience())
	defer cancel()
	m.notifier.settle(ctx)
	m.observe(metricRemoteSize, len(state))
	if d := m.config.Delegate; d != nil && len(state) > 0 && m.ctx.Err() == nil {
		d.MergeRemoteState(state, join)
	}
	m.inbox.merged()
}
