package core

import (
	"testing"
	"time"

	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

func TestOnlyRequestsThatNobodyAwaitsAreShed(t *testing.T) {
	timing, target := LAN(), newPerson(2)
	helper := &wire.PingReq{Seq: 1, Target: target.id, Addr: target.addr, Budget: timing.ProbePeriod / 2}
	witness := &wire.PingReq{Seq: 1, Target: target.id, Addr: target.addr, Budget: timing.ProbePeriod}
	for name, c := range map[string]struct {
		request wire.Message
		awaited time.Duration
	}{
		"ping":    {&wire.Ping{Seq: 1}, timing.SuspicionMax},
		"helper":  {helper, helper.Budget},
		"witness": {witness, timing.SuspicionMax},
	} {
		for _, waited := range []time.Duration{c.awaited, c.awaited + 1} {
			p := newPair(t)
			m, news := p.machines[0], newPerson(3)
			in := payload(c.request, news.record(member.Claim{Epoch: 1, State: member.Alive}))
			out := m.Step(p.now, &Receive{From: newPerson(1).peer(Datagram), Payload: in, Waited: waited})
			answered := false
			for _, packet := range out.Packets {
				answered = answered || isProbe(packet.Payload)
			}
			if shed := waited > c.awaited; answered == shed || (m.drops[dropStale] == 1) != shed {
				t.Errorf("%s after %v: answered: %v, %d drops", name, waited, answered, m.drops[dropStale])
			}
			if _, known := m.Lookup(news.id); !known {
				t.Errorf("%s after %v: the rest of the packet was not taken", name, waited)
			}
		}
	}
}
