package memberlist

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/hearsay-gossip/hearsay"
)

// NoPingResponseError is returned by [Memberlist.Ping] if the node does not answer.
type NoPingResponseError struct{ node string }

// Error implements error.
func (f NoPingResponseError) Error() string { return "ping " + f.node + ": no answer" }

// pings measures round-trip times for the program. With hearsay's protocol a ping is a number of
// 8 bytes; the answer repeats it, and the payload of the delegate follows.
type pings struct {
	m       *Memberlist
	waiting waiters[[]byte] // numbers of memberlist's protocol have 32 bits, the others more
}

// Ping returns the round-trip time to the node at an address, if it has this name.
func (m *Memberlist) Ping(node string, addr net.Addr) (time.Duration, error) {
	var rtt time.Duration
	var answered bool
	at, _ := netip.ParseAddrPort(addr.String()) // no process is at a name
	if p := m.route(unmapped(at)); p != nil && !p.self && (node == "" || node == p.node.Name) {
		rtt, _, answered = m.pings.overHearsay(p)
	} else if m.dual {
		rtt, answered = m.pings.overLegacy(node, addr.String())
	} else {
		answered = p != nil && p.self && node == m.name
	}
	if !answered {
		return 0, NoPingResponseError{node}
	}
	return rtt, nil
}

func (s *pings) overHearsay(p *process) (rtt time.Duration, payload []byte, answered bool) {
	number := rand.Uint64() | 1<<63
	return s.wait(number, func() error {
		return s.m.node.SendUnreliable(p.id, topicPing, binary.BigEndian.AppendUint64(nil, number))
	})
}

func (s *pings) overLegacy(name, addr string) (rtt time.Duration, answered bool) {
	ping := view(s.m, func() legacyMessage { return s.m.old.Ping(name, netip.AddrPort{}).Message })
	rtt, _, answered = s.wait(uint64(ping.Seq), func() error {
		return s.m.writeLegacyTo(Address{Addr: addr, Name: name}, [][]byte{ping.Encode()}, false)
	})
	return rtt, answered
}

// wait sends a ping, and waits [Config.ProbeTimeout] for the answer with its number.
func (s *pings) wait(number uint64, send func() error) (rtt time.Duration, payload []byte, answered bool) {
	answers, stop := s.waiting.add(number)
	defer stop()
	sent := time.Now()
	if send() != nil {
		return 0, nil, false
	}
	select {
	case payload = <-answers:
		return time.Since(sent), payload, true
	case <-time.After(s.m.config.ProbeTimeout):
	case <-s.m.ctx.Done():
	}
	return 0, nil, false
}

// onPing returns a ping to its sender.
func (s *pings) onPing(msg *hearsay.Message) {
	if len(msg.Payload) != 8 {
		return // a ping of Memberlist.verify, which needs no answer
	}
	payload := bytes.Clone(msg.Payload)
	if d := s.m.config.Ping; d != nil {
		payload = append(payload, d.AckPayload()...)
	}
	if err := s.m.sendSoon(msg.OriginID, topicPong, payload); err != nil {
		s.m.log.Debug("ping not answered", "peer", msg.OriginName, "err", err)
	}
}

func (s *pings) onPong(msg *hearsay.Message) {
	if len(msg.Payload) >= 8 {
		s.waiting.answer(binary.BigEndian.Uint64(msg.Payload), bytes.Clone(msg.Payload[8:]))
	}
}

// measure pings a random member for [Config.Ping], among those that memberlist's protocol does not
// probe.
func (s *pings) measure() {
	m := s.m
	if m.size() < 2 || m.config.Ping == nil {
		return
	}
	others := view(m, func() []*Node {
		return slices.DeleteFunc(m.roster.nodes(), func(n *Node) bool { return m.roster.says(byLegacy, n.Name).node != nil })
	})
	if len(others) == 0 {
		return
	}
	d, p := m.config.Ping, m.route(others[rand.IntN(len(others))].addrPort())
	if p == nil {
		return
	}
	go func() {
		if rtt, payload, answered := s.overHearsay(p); answered {
			d.NotifyPingComplete(p.node, rtt, payload)
		}
	}()
}
