package swim

import (
	"net/netip"

	"github.com/hearsay-gossip/hearsay/internal/core/congestion"
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/member"
)

// knock finds out whether the host of the target refuses connections.
func (pr *prober) knock() {
	pr.send.open(pr.probe.target, effect.Stream)
	pr.cfg.Out.Last().Use = effect.Knock
}

// dial pings the target on a stream, and reports whether this node could afford that.
func (pr *prober) dial(now member.Time) bool {
	p, control := &pr.probe, pr.cfg.Congestion
	if p.dialed != 0 {
		return true
	}
	holdsBack := control.State(now) >= congestion.Recovery && !p.target.suspicion.open()
	if p.late || holdsBack || !control.Spend(now, congestion.Dial) {
		return false
	}
	pr.pingOnStream(now)
	return true
}

func (pr *prober) pingOnStream(now member.Time) {
	p := &pr.probe
	p.dialed = now
	pr.ping(now, p.target, p.seq, effect.Stream)
}

// Scout pings a member on a new connection, to find out whether a queue or a firewall keeps its datagrams from being answered.
func (m *Machine) Scout(now member.Time, id member.NodeID) {
	if e, known := m.table.find(id); known && !e.state.Gone() {
		m.prober.scout(now, e)
	}
}

// scout lets a datagram race a new connection. On an open one, the answer would be quick even behind a queue.
func (pr *prober) scout(now member.Time, e *entry) {
	if p := &pr.probe; p.target == e && p.dialed == 0 && !p.acked {
		p.dialed = now
		pr.scouted = *p
	} else {
		pr.scouted = probe{target: e, seq: pr.send.nextSeq(), dialed: now}
	}
	pr.ping(now, e, pr.send.nextSeq(), effect.Datagram)
	pr.ping(now, e, pr.scouted.seq, effect.Stream)
	pr.cfg.Out.Last().Fresh = true
}

// onRefused ends the probe of a member whose host has refused a stream: no process listens
// there. Since the host has answered, neither this node nor the network is to blame.
func (pr *prober) onRefused(now member.Time, addr netip.AddrPort) {
	for _, p := range []*probe{&pr.probe, &pr.knocked} {
		if p.waiting() && (p.stage != direct || p.dialed != 0) && p.target.Addr() == addr {
			pr.refused(now, p)
		}
	}
}

func (pr *prober) refused(now member.Time, p *probe) {
	e := p.target
	p.stage = answered
	pr.health.adjust(-1) // a last survivor gets no other answers, and would stay slow
	e.unreached = true
	if e.state.Gone() {
		return
	}
	if p != &pr.knocked { // that one was reported when it failed
		pr.cfg.Out.Report(effect.Event{Kind: effect.ProbeFailed, ID: e.ID(), Name: e.Name(), Claim: e.claim(), Path: effect.PathRefused})
	}
	if p.epoch == e.claim().Epoch { // otherwise the host may have refused before the new process listened
		pr.judge.refused(now, e)
	}
}
