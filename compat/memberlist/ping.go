package memberlist

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"github.com/hearsay-gossip/hearsay"
)

// NoPingResponseError is returned by [Memberlist.Ping] if the node does not answer.
type NoPingResponseError struct{ node string }

// Error implements error.
func (f NoPingResponseError) Error() string { return "ping " + f.node + ": no answer" }

// pings measures round trip times for the program. A ping is a number of 8 bytes; the
// answer repeats it, and the payload of the delegate follows.
type pings struct {
	m *Memberlist

	mu      sync.Mutex
	waiting map[uint64]chan pong
}

type pong struct {
	at      time.Time
	payload []byte
}

func newPings(m *Memberlist) *pings { return &pings{m: m, waiting: make(map[uint64]chan pong)} }

// Ping returns the round trip time to the member at an address, if it has this name.
func (m *Memberlist) Ping(node string, addr net.Addr) (time.Duration, error) {
	p := m.memberAtText(addr.String())
	if p == nil || p.node.Name != node {
		return 0, NoPingResponseError{node}
	}
	rtt, _, answered := m.pings.ping(m.ctx, p)
	if !answered {
		return 0, NoPingResponseError{node}
	}
	return rtt, nil
}

func (s *pings) ping(ctx context.Context, p *peer) (rtt time.Duration, payload []byte, answered bool) {
	number, answer := rand.Uint64(), make(chan pong, 1)
	s.mu.Lock()
	s.waiting[number] = answer
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.waiting, number)
	}()
	sent := time.Now()
	if err := s.m.node.SendUnreliable(p.id, topicPing, binary.BigEndian.AppendUint64(nil, number)); err != nil {
		return 0, nil, false
	}
	ctx, cancel := context.WithTimeout(ctx, max(s.m.config.ProbeTimeout, 10*time.Millisecond))
	defer cancel()
	select {
	case a := <-answer:
		return a.at.Sub(sent), a.payload, true
	case <-ctx.Done():
		return 0, nil, false
	}
}

// answer returns a ping to its sender.
func (s *pings) answer(msg *hearsay.Message) {
	if len(msg.Payload) != 8 {
		return // a ping of roster.verify, which needs no answer
	}
	payload := append([]byte(nil), msg.Payload...)
	if d := s.m.config.Ping; d != nil {
		payload = append(payload, d.AckPayload()...)
	}
	if err := s.m.sendSoon(msg.OriginID, topicPong, payload); err != nil {
		s.m.log.Debug("ping not answered", "peer", msg.OriginName, "err", err)
	}
}

// answered takes the answer to a ping.
func (s *pings) answered(msg *hearsay.Message) {
	if len(msg.Payload) < 8 {
		return
	}
	s.mu.Lock()
	answer := s.waiting[binary.BigEndian.Uint64(msg.Payload)]
	s.mu.Unlock()
	select {
	case answer <- pong{msg.Time, append([]byte(nil), msg.Payload[8:]...)}:
	default: // nobody waits any more
	}
}

// run pings a random member in each probe interval, if the program wants to know.
func (s *pings) run(ctx context.Context) {
	d := s.m.config.Ping
	if d == nil || s.m.config.ProbeInterval <= 0 {
		return
	}
	ticker := time.NewTicker(s.m.config.ProbeInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return
		}
		others := s.m.roster.others()
		if len(others) == 0 {
			continue
		}
		p := others[rand.IntN(len(others))]
		if rtt, payload, answered := s.ping(ctx, p); answered {
			d.NotifyPingComplete(p.node, rtt, payload)
		}
	}
}
