package swim

import (
	"github.com/hearsay-gossip/hearsay/internal/core/effect"
	"github.com/hearsay-gossip/hearsay/internal/wire"
	"github.com/hearsay-gossip/hearsay/member"
)

// heard ends the probe of a member from which something has just come.
func (pr *prober) heard(id member.NodeID) {
	if pr.probe.waiting() && pr.probe.target.ID() == id {
		pr.succeeded()
	}
	if pr.knocked.waiting() && pr.knocked.target.ID() == id {
		pr.knocked = probe{}
	}
}

// onAck handles the answer to a ping of the probe under way, from its target or a helper. It
// reports false for an answer to any other ping.
func (pr *prober) onAck(now member.Time, from effect.Peer, a *wire.Ack) bool {
	p := &pr.probe
	if s := &pr.scouted; s.target != nil && a.Seq == s.seq && from.ID == s.target.ID() && from.Lane == effect.Stream {
		scout := *s
		*s = probe{}
		if pr.cfg.Congestion.OnScoutAnswer(now, scout.dialed) {
			if pr.cfg.Scouted != nil {
				pr.cfg.Scouted(now, from.ID, scout.dialed)
			}
			pr.cfg.Out.Report(effect.Event{Kind: effect.ProbeLate, ID: from.ID, Path: effect.PathStream, Elapsed: now.Sub(scout.dialed)})
		}
		if scout.seq != p.seq {
			return true
		}
	}
	switch {
	case p.stage == idle || (a.Seq != p.seq && a.Seq != p.again):
		return false
	case a.Relayed:
		if p.waiting() {
			p.target.unreached = true
			pr.succeeded()
			pr.reportLate(now, effect.PathHelper, from.ID)
		}
	case from.ID == p.target.ID():
		if p.waiting() {
			pr.succeeded()
		}
		if !p.acked {
			p.acked = true
			if p.again == p.seq && !p.late { // no second ping was needed
				pr.forming.probed(now, true)
			}
			pr.onAnswer(now, from, a)
		}
	}
	return true
}

// spikePeriods is for how long one needless timeout makes more of them likely. The measure of queues misses that in a
// new cluster, since it needs two round trips to the same member.
const spikePeriods = 8

// onAnswer measures the round trip by the first ack of a target. An ack of the first ping counts
// however late it is. Otherwise the estimate would never rise for a path that has become slower.
func (pr *prober) onAnswer(now member.Time, from effect.Peer, a *wire.Ack) {
	p := &pr.probe
	switch {
	case from.Lane == effect.Stream:
		p.target.unreached = true
		pr.cfg.Congestion.OnStreamAnswer(now, p.dialed)
		pr.reportLate(now, effect.PathStream, member.NodeID{})
	case a.Seq == p.seq:
		if p.again != p.seq {
			pr.spiked.Start(now, spikePeriods*pr.cfg.Timing.ProbePeriod)
		}
		pr.cfg.Congestion.Measure(now, from.ID, p.sent)
		pr.cfg.Out.Report(effect.Event{Kind: effect.ProbeAcked, ID: from.ID, Elapsed: now.Sub(p.sent)})
	default:
		pr.cfg.Congestion.Measure(now, from.ID, p.resent)
		pr.reportLate(now, effect.PathRepeated, member.NodeID{})
	}
}

// reportLate reports the path over which a target was reached that had not answered the first
// ping.
func (pr *prober) reportLate(now member.Time, path effect.Path, helper member.NodeID) {
	p := &pr.probe
	pr.cfg.Out.Report(effect.Event{Kind: effect.ProbeLate, ID: p.target.ID(), By: helper, Path: path, Elapsed: now.Sub(p.sent)})
}
