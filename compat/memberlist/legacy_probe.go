package memberlist

import (
	"net/netip"
	"slices"
	"time"
)

// The versions from which a member answers pings on streams, sends nacks, and reads checksums.
const (
	legacyVersionStreamPing = 3
	legacyVersionNack       = 4
	legacyVersionChecksum   = 5
)

// legacyRelaysMax bounds the indirect pings in progress. A member expects about three for each member
// that fails.
const legacyRelaysMax = 1024

// WantsChecksum reports whether a member reads checksums.
func (o *legacyMember) WantsChecksum() bool { return o.Versions[1] >= legacyVersionChecksum }

// legacyProbe is the check of one member.
type legacyProbe struct {
	target          *legacyMember
	seq             uint32
	start, due, end time.Time // due is the end of the direct ping, and then end
	indirect        bool      // whether helpers were asked
	wanted, nacks   int       // nacks that were asked for, and that have come
}

// legacyRelay is a ping for another member.
type legacyRelay struct {
	seq      uint32
	deadline time.Time
	answer   legacyPacket // to the member that asked, with its number
	nack     bool
}

// Ping returns a ping to a node. The event [Answered] with its number follows if the node answers.
func (m *legacyMachine) Ping(name string, addr netip.AddrPort) legacyPacket {
	m.seq++
	ping := legacyMessage{Type: legacyTypePing, Seq: m.seq, Member: legacyMember{Name: name}, From: m.self, Source: m.Self().Addr}
	return legacyPacket{To: addr, Name: name, Message: ping}
}

func (m *legacyMachine) addHealth(delta int) {
	m.health = max(0, min(m.health+delta, m.Settings.AwarenessMaxMultiplier-1))
}

func (m *legacyMachine) tickProbe(now time.Time) {
	if p := m.probe; p != nil && !now.Before(p.due) {
		if p.indirect {
			m.failProbe(now)
		} else {
			m.askHelpers(now)
		}
	}
	if m.probe == nil && m.Settings.ProbeInterval > 0 && !now.Before(m.nextProbe) {
		m.nextProbe = now.Add(m.Settings.ProbeInterval)
		if target := m.nextTarget(now); target != nil && !m.rests {
			m.startProbe(now, target)
		}
	}
}

// nextTarget goes round the live members (SWIM §4.3).
func (m *legacyMachine) nextTarget(now time.Time) *legacyMember {
	for range 2 {
		for m.next < len(m.order) {
			o := m.members[m.order[m.next]]
			if m.next++; o.State.Live() {
				return o
			}
		}
		m.newRound(now)
	}
	return nil
}

func (m *legacyMachine) startProbe(now time.Time, target *legacyMember) {
	ping := m.Ping(target.Name, target.Addr)
	if target.State == legacySuspect { // so that it refutes at once (Lifeguard §IV-C)
		ping.Extra = legacyEncodeClaim(target, m.self)
	}
	m.packets = append(m.packets, ping)
	end := now.Add(time.Duration(m.health+1) * m.Settings.ProbeInterval)
	m.probe = &legacyProbe{target: target, seq: ping.Message.Seq, start: now, due: now.Add(min(m.Settings.ProbeTimeout, end.Sub(now))), end: end}
}

func (m *legacyMachine) askHelpers(now time.Time) {
	p := m.probe
	// A process that was paused still gives the helpers some time.
	p.indirect, p.due = true, now.Add(max(p.end.Sub(now), p.end.Sub(p.due)/2))
	helpers := m.others(func(o *legacyMember) bool { return o.State == legacyAlive && o.Name != p.target.Name })
	m.random.Shuffle(len(helpers), func(i, j int) { helpers[i], helpers[j] = helpers[j], helpers[i] })
	for _, h := range helpers[:max(0, min(m.Settings.IndirectChecks, len(helpers)))] {
		ask := legacyMessage{
			Type: legacyTypeIndirectPing, Seq: p.seq, Member: *p.target, From: m.self, Source: m.Self().Addr,
			Nack: h.Versions[1] >= legacyVersionNack,
		}
		if ask.Nack {
			p.wanted++
		}
		m.packets = append(m.packets, legacyPacket{To: h.Addr, Name: h.Name, Message: ask})
	}
	if p.target.Versions[1] >= legacyVersionStreamPing {
		m.emit(legacyEvent{Kind: legacyWantStreamPing, Member: p.target, Seq: p.seq, Elapsed: p.due.Sub(now)})
	}
}

// failProbe suspects the target. Each missing nack suggests that the fault is this node's own.
func (m *legacyMachine) failProbe(now time.Time) {
	p := m.probe
	m.probe = nil
	if p.wanted == 0 {
		m.addHealth(1)
	}
	m.addHealth(max(0, p.wanted-p.nacks))
	m.emit(legacyEvent{Kind: legacyProbed, Member: p.target, Elapsed: now.Sub(p.start)})
	m.onSuspect(now, *p.target, m.self)
}

// legacyAnswerTo returns an ack for the sender of a ping.
func legacyAnswerTo(from netip.AddrPort, ping *legacyMessage) legacyPacket {
	if ping.Source.IsValid() && ping.Source.Port() != 0 {
		from = ping.Source
	}
	return legacyPacket{To: from, Name: ping.From, Message: legacyMessage{Type: legacyTypeAck, Seq: ping.Seq}}
}

func (m *legacyMachine) onPing(from netip.AddrPort, ping *legacyMessage) {
	if name := ping.Member.Name; name == "" || name == m.self {
		ack := legacyAnswerTo(from, ping)
		ack.Own = true
		m.packets = append(m.packets, ack)
	}
}

func (m *legacyMachine) onIndirectPing(now time.Time, from netip.AddrPort, ask *legacyMessage) {
	if len(m.relays) >= legacyRelaysMax || !ask.Member.Addr.IsValid() {
		return
	}
	ping := m.Ping(ask.Member.Name, ask.Member.Addr)
	m.packets = append(m.packets, ping)
	m.relays = append(m.relays, legacyRelay{ping.Message.Seq, now.Add(m.Settings.ProbeTimeout), legacyAnswerTo(from, ask), ask.Nack})
}

func (m *legacyMachine) tickRelays(now time.Time) {
	m.relays = slices.DeleteFunc(m.relays, func(r legacyRelay) bool {
		over := !now.Before(r.deadline)
		if over && r.nack {
			r.answer.Message.Type = legacyTypeNack
			m.packets = append(m.packets, r.answer)
		}
		return over
	})
}

func (m *legacyMachine) onAck(now time.Time, ack *legacyMessage) {
	if p := m.probe; p != nil && p.seq == ack.Seq {
		m.probe = nil
		m.addHealth(-1)
		m.emit(legacyEvent{Kind: legacyProbed, Member: p.target, Elapsed: now.Sub(p.start), Direct: !p.indirect, Payload: ack.Payload})
	} else if i := slices.IndexFunc(m.relays, func(r legacyRelay) bool { return r.seq == ack.Seq }); i >= 0 {
		m.packets = append(m.packets, m.relays[i].answer)
		m.relays = slices.Delete(m.relays, i, i+1)
	} else {
		m.emit(legacyEvent{Kind: legacyAnswered, Seq: ack.Seq})
	}
}

func (m *legacyMachine) onNack(nack *legacyMessage) {
	if p := m.probe; p != nil && p.seq == nack.Seq {
		p.nacks++
	}
}
