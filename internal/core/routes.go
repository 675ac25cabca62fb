package core

import (
	"net/netip"

	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/core/route"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// BrokenPaths returns the faults that tests of the paths to live members have confirmed.
func (m *Machine) BrokenPaths() []route.Broken { return m.routes.Broken() }

// An idle node needs no stream, so it would not notice that none works. It knocks at one member after the
// other, in every knockPeriods-th period. All do so in the same period, so each is reached once. Every
// wholeKnocks-th time it opens a stream.
//
// Testing all paths continuously would be expensive: one large ping every 30 s would add a quarter to an idle node's
// traffic.
const (
	knockPeriods = 19
	wholeKnocks  = 61
)

// routeEvent tells the router what an event says about the way to a member.
func (m *Machine) routeEvent(now Time, e *Event) {
	m.gossip.onEvent(e.Kind)
	switch e.Kind {
	case effect.ProbeAcked:
		m.knock(now)
	case effect.ProbeLate:
		if e.Path != effect.PathRepeated {
			m.routes.Doubt(now, e.ID)
		}
		if e.Path == effect.PathStream {
			m.doubtSilent(now)
		}
	case effect.MemberSuspected:
		if m.routes.Lane(e.ID) == effect.Stream { // this may be the only way on which it can hear of that
			m.swim.TellSuspect(e.ID, effect.Stream)
		}
	case effect.MemberVouched:
		if e.By != e.ID {
			m.routes.Doubt(now, e.ID)
		}
	case effect.MemberUpdated, effect.MemberRefuted, effect.MemberDied, effect.MemberLeft, effect.MemberForgotten:
		m.routes.OnMember(now, e.ID, e.Claim, e.Kind == effect.MemberRefuted)
	}
}

// onRerouted retransmits what a member has not acknowledged, now that there is a way to it.
func (m *Machine) onRerouted(now Time, id member.NodeID) {
	m.messages.Rerouted(now, id)
	m.writes.Broadcasts().Rerouted(now, id)
}

// doubtSilent tests the paths to all members that owe an answer. Their timeouts may have been put down to a queue.
func (m *Machine) doubtSilent(now Time) {
	for id := range m.swim.Others() {
		if m.control.Peers.Timeouts(id) > 0 {
			m.routes.Doubt(now, id)
		}
	}
}

// knock knocks at a member if this is a period for that.
func (m *Machine) knock(now Time) {
	period := m.swim.Period(now)
	if period%knockPeriods != 0 {
		return
	}
	turn := period / knockPeriods
	if c, ok := m.swim.InTurn(uint32(turn)); ok {
		m.routes.Knock(now, c.ID, turn%wholeKnocks == wholeKnocks-1)
	}
}

// onUnreachable takes the news that no stream to an address could be opened.
func (m *Machine) onUnreachable(now Time, in *Unreachable) {
	m.joiner.FailAt(now, in.Addr, effect.Event{Kind: effect.JoinFailed})
	if !m.routes.Tunneling(in.Addr) { // otherwise only a test has failed, and batches are still on their way
		m.endTransfers(in.Addr)
	}
	m.routes.Unreachable(now, in.Addr, in.Refused)
	m.evidence.OnUnreachable(in.Addr, in.Refused)
	m.loader.OnUnreachable(now, in.Addr, in.Refused)
	if in.Refused {
		m.swim.OnRefused(now, in.Addr)
	}
}

// endTransfers stops telling a peer that batches are coming, so that it asks another member.
func (m *Machine) endTransfers(addr netip.AddrPort) {
	m.sync.Reply().Unreachable(addr)
	m.facts.Unreachable(addr)
}

// unwrap hands a payload to receive as its sender meant it: a datagram that came on a stream as a
// datagram, and a frame that came in datagrams as a frame.
func (m *Machine) unwrap(now Time, in *Receive) {
	from := in.From
	t, body, rest, err := wire.Next(in.Payload)
	if from.Lane == Stream {
		m.swim.OnFrame(now, from.ID)
		m.routes.OnFrame(now, from.ID, t == wire.TypePing || t == wire.TypeAck)
	}
	switch {
	case err == nil && t == wire.TypeDetour && from.Lane == Stream:
		m.routes.OnDetour(now, from.ID)
		from.Lane, from.Detoured = Datagram, true
		m.receive(now, from, rest, in.Waited)
	case err == nil && t == wire.TypeFragment && from.Lane == Datagram:
		m.receiveFragment(now, from, body)
	default:
		m.receive(now, from, in.Payload, in.Waited)
	}
}

func (m *Machine) receiveFragment(now Time, from Peer, body []byte) {
	var f wire.Fragment
	if f.Decode(body) != nil {
		m.drops[dropMalformed]++
		return
	}
	m.swim.Heard(now, from.ID)
	frames := m.routes.OnFragment(now, from, &f)
	from.Addr, _ = m.swim.Addr(from.ID)
	from.Lane = Stream
	for _, frame := range frames {
		m.receive(now, from, frame, 0)
	}
}
